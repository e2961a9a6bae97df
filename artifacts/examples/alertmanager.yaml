# A configuration of Alertmanager for the alerts of "kubectl coredump notify". Merge the route and
# its receivers into yours.
global:
  slack_api_url: https://slack.example.com/webhook
route:
  receiver: platform
  routes:
  - matchers: ['alertname=~"CoredumpCrash|CoredumpManyCrashes"']
    group_by: [cluster, namespace, incident] # the alerts of an incident are one message
    group_wait: 30s
    group_interval: 2m # for the workloads that fail later
    repeat_interval: 2d # longer than an alert lasts
    routes:
    - matchers: ['plain_exit="true"'] # an exit without a stack, a signal, an OOM kill or a loop
      receiver: nobody
    - matchers: ['incident=~".*/.*"'] # a bad rollout does not wait for other workloads
      group_wait: 0s
      routes: &teams
      # Match the namespace first, because any tenant can give its pods the label of another team.
      - matchers: ['namespace="shop"']
        receiver: shop
        routes:
        - matchers: ['team="payments"']
          receiver: payments
    - routes: *teams
receivers:
- name: nobody
- name: platform
  slack_configs:
  - &message
    channel: "#platform"
    send_resolved: false # the end of an alert does not mean that the bug is repaired
    title: &title "{{ if eq (len .Alerts) 1 }}{{ .CommonAnnotations.summary }}{{ else }}{{ .CommonAnnotations.heading }}{{ end }}"
    fallback: *title
    text: |-
      ```{{ if eq (len .Alerts) 1 -}}
      {{ with .CommonAnnotations.log }}log: {{ . }}
      {{ end }}{{ .CommonAnnotations.description }}
      {{- else -}}
      {{ range .Alerts }}{{ .StartsAt.UTC.Format "Jan 2 15:04 MST" }}: {{ .Annotations.summary }}
      {{ with .Annotations.log }}  log: {{ . }}
      {{ end }}{{ end }}{{ with .CommonAnnotations.rollout }}{{ . }}
      {{ end }}kubectl coredump info -n {{ .CommonLabels.namespace }}
      {{- end }}``` {{ .CommonAnnotations.commit }}
- name: shop
  slack_configs: [{<<: *message, channel: "#shop"}]
- name: payments
  slack_configs: [{<<: *message, channel: "#payments"}]
