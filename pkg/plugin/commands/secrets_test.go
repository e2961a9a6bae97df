// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"regexp"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/clustertest"
)

const (
	// markup has a meaning in HTML, in Markdown and in a terminal.
	markup = "`<img src=x>\x1b[2J\u202e"
	// private is in each text that a container can write. Its secret is also an address.
	private = "FATAL dial tcp s3cret.example.com:5432: connection refused " + markup
)

// plant adds markup to the public texts of an update, and a secret to all others.
func plant(c *clustertest.Cluster, u clustertest.Update) {
	app := &u.New.Spec.Containers[0] // the templates share it
	app.Image += markup
	app.Args = []string{private}
	app.Env = []corev1.EnvVar{{Name: markup, Value: private}}
	u.New.Annotations = map[string]string{"note": private}
	c.Apps["replicasets"].([]*appsv1.ReplicaSet)[1].Annotations["kubernetes.io/change-cause"] = private
	if end := u.New.Status.ContainerStatuses[0].LastTerminationState.Terminated; end != nil {
		end.Message = private
	}
	for id, log := range c.PodLogs {
		stamp, _, _ := strings.Cut(log, " ")
		c.PodLogs[id] = stamp + " " + private + "\n"
	}
	for i := range c.Crashes {
		crash := &c.Crashes[i]
		crash.Spec.Process.Comm = markup
		crash.Status.Summary.Frames[0].File += markup
	}
	c.Events = append(c.Events, corev1.Event{
		ObjectMeta: clustertest.Meta("probe", time.Minute), LastTimestamp: metav1.NewTime(clustertest.Now),
		InvolvedObject: corev1.ObjectReference{Kind: "Pod", UID: u.New.UID, FieldPath: "spec.containers{app}"},
		Source:         corev1.EventSource{Component: "kubelet"},
		Type:           corev1.EventTypeWarning, Reason: "Unhealthy", Message: "Startup probe errored: " + private,
	})
}

// TestAlertsHaveNoSecretAndNoMarkup does the same for notify.
func TestSecretsStayPrivateAndMarkupStaysText(t *testing.T) {
	loop := func(code int32, reason string) func(*clustertest.Cluster) clustertest.Update {
		return func(c *clustertest.Cluster) clustertest.Update {
			u := c.RollingUpdate()
			for age := 4 * time.Minute; age > 0; age -= time.Minute {
				c.End(u.New, code, age, "").LastTerminationState.Terminated.Reason = reason
			}
			return u
		}
	}
	markdownCode := regexp.MustCompile("(?m)^    .*|`[^`\n]*`")
	for name, add := range map[string]func(*clustertest.Cluster) clustertest.Update{
		"cores":          crashingUpdate,
		"not ready":      (*clustertest.Cluster).RollingUpdate,
		"exits":          loop(1, "Error"),
		"failed start":   loop(128, "StartError"),
		"lost container": loop(137, "ContainerStatusUnknown"),
		"failed hook": func(c *clustertest.Cluster) clustertest.Update {
			u := c.RollingUpdate()
			cannotStart(u.New, "PostStartHookError", private)
			return u
		},
		"evicted": func(c *clustertest.Cluster) clustertest.Update {
			u := loop(137, "Error")(c)
			u.New.Status.Phase = corev1.PodFailed
			u.New.Status.Reason = "Evicted"
			u.New.Status.Message = private
			return u
		},
	} {
		c := clustertest.New(t, Command)
		plant(c, add(c))
		shown := false
		for command, shared := range map[string]bool{
			"gate cart": true, "gate cart -o json": true, "report cart": true, "report cart -o markdown": true,
			"report cart --with-log": false, "report cart --with-log -o markdown": false,
			"info": false, "info -o json": false, "info cart": false, "info cart --all": false, "info cart --facts": false,
			"logs cart": false, "list": false, "list --group": false,
		} {
			code := c.Run(strings.Fields(command)...)
			out := c.Out.String()
			all := out + c.Err.String()
			secret := strings.Contains(all, "s3cret")
			shown = shown || secret
			if strings.HasSuffix(command, "markdown") {
				out = markdownCode.ReplaceAllString(out, "")
			}
			switch {
			case code == 2:
				t.Errorf("%s: %s is invalid: %s", name, command, all)
			case shared && secret:
				t.Errorf("%s: %s prints the secret:\n%s", name, command, all)
			case strings.ContainsAny(all, "\x1b\u202e"), strings.HasPrefix(command, "report") && strings.Contains(out, "<img"):
				t.Errorf("%s: %s prints markup:\n%q", name, command, all)
			}
		}
		if !shown {
			t.Errorf("%s: no command prints the secret, want it on the terminal of the user", name)
		}
	}
}
