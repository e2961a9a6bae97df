# A configuration of Alertmanager for the alerts of "kubectl coredump notify". Merge the route and
# its receivers into yours.
global:
  slack_api_url: https://slack.example.com/webhook
route:
  receiver: platform
  routes:
  - matchers: ['alertname=~"CoredumpCrash|CoredumpManyCrashes"']
    group_by: ["..."] # each alert is a message of its own
    group_wait: 0s
    group_interval: 1m
    repeat_interval: 2d # longer than an alert lasts
    routes:
    # Match the namespace first, because any tenant can give its pods the label of another team.
    - matchers: ['namespace="shop"']
      receiver: shop
      routes:
      - matchers: ['team="payments"']
        receiver: payments
receivers:
- name: platform
  slack_configs:
  - &message
    channel: "#platform"
    send_resolved: false # the end of an alert does not mean that the bug is repaired
    title: "{{ .CommonAnnotations.summary }}"
    fallback: "{{ .CommonAnnotations.summary }}"
    text: "```{{ .CommonAnnotations.description }}``` {{ .CommonAnnotations.commit }}"
- name: shop
  slack_configs: [{<<: *message, channel: "#shop"}]
- name: payments
  slack_configs: [{<<: *message, channel: "#payments"}]
