// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"cmp"
	"strings"

	"example.io/coredump/pkg/node/capture"
)

// KeyCapture is the label of a namespace, or the annotation of a pod, that enables or disables core
// dumps. The value is Enabled or Disabled, or another spelling in switchValues.
const KeyCapture = "coredump.example.io/capture"

// The values of KeyCapture and KeyStoreModules.
const (
	Enabled  = "enabled"
	Disabled = "disabled"
)

// switchValues contains the accepted spellings of Enabled and Disabled, in lower case. Values can
// have any letter case.
var switchValues = map[string]string{
	"enabled": Enabled, "true": Enabled, "yes": Enabled, "on": Enabled,
	"disabled": Disabled, "false": Disabled, "no": Disabled, "off": Disabled,
}

// captureEnabled reports whether dumps of the pod are captured. The annotation of the pod takes
// precedence over the label of its namespace, unless Config.NamespaceOverridesPod is set. The
// default is Config.Capture. An invalid value disables capture, because the memory of a pod must
// not be stored against the intention of its owner.
//
// This function contains all rules for opting out. It can use any label of the namespace, because
// package identity passes all of them.
func (c *Config) captureEnabled(p *Pod, invalid *invalidSettings) bool {
	namespace := parseSwitch(p.NamespaceLabels, OnNamespace, KeyCapture, Disabled, invalid)
	pod := parseSwitch(p.Annotations, OnPod, KeyCapture, Disabled, invalid)
	first := pod
	second := namespace
	if c.NamespaceOverridesPod {
		first = namespace
		second = pod
	}
	if value := cmp.Or(first, second); value != "" {
		return value == Enabled
	}
	return c.Capture
}

// mayHaveOptedIn reports whether the dump of a pod is kept on the node although capture seems to be
// disabled. Outdated settings are sufficient to drop it if they contain an opt-out, because that
// memory must not be on the disk either, and to forward it, which is not possible later.
func (c *Config) mayHaveOptedIn(p *Pod) bool {
	final := OptsOut(p.NamespaceLabels) || OptsOut(p.Annotations) || c.OptedOutAction == capture.Forward
	outdatedDefault := p.Unconfirmed && !final
	return p.SettingsUnknown || outdatedDefault
}

// OptsOut reports whether the labels of a namespace, or the annotations of a pod, disable capture.
func OptsOut(settings map[string]string) bool {
	return parseSwitch(settings, "", KeyCapture, Disabled, &invalidSettings{}) == Disabled
}

// parseSwitch returns Enabled or Disabled, or "" if the setting is missing. For an invalid value,
// it returns ifInvalid.
func parseSwitch(settings map[string]string, where, key, ifInvalid string, invalid *invalidSettings) string {
	text, ok := settings[key]
	if !ok {
		return ""
	}
	value, ok := switchValues[strings.ToLower(text)]
	if !ok {
		effect := ""
		if ifInvalid != "" {
			effect = "; using " + ifInvalid
		}
		invalid.add(where, key, "%s: must be %s or %s%s", quote(text), Enabled, Disabled, effect)
		return ifInvalid
	}
	return value
}
