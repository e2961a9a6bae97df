// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
)

// SelectableFields returns the fields that field selectors of CoreDumps support. spec.signal is an
// alias of spec.process.signalName (SIGSEGV), and spec.process.signal is the number.
func SelectableFields(d *CoreDump) fields.Set {
	set := selectableFields(&d.ObjectMeta, &d.Spec, d.Status.Summary)
	set["status.workload"] = d.Status.Workload
	set["status.group"] = d.Status.Group
	set["status.truncated"] = strconv.FormatBool(d.Status.Truncated)
	return set
}

// SelectableCrashFields returns the fields that field selectors of PodCrashes support: those of
// CoreDumps, except status.truncated, and status.core.state.
func SelectableCrashFields(c *PodCrash) fields.Set {
	set := selectableFields(&c.ObjectMeta, &c.Spec, c.Status.Summary)
	set["status.workload"] = c.Status.Workload
	set["status.group"] = c.Status.Group
	set["status.core.state"] = string(c.Status.Core.State)
	return set
}

// SelectableGroupFields returns the fields that field selectors of CrashGroups support. spec.signal
// is an alias of spec.signalName, as for CoreDumps.
func SelectableGroupFields(g *CrashGroup) fields.Set {
	return fields.Set{
		"metadata.name":      g.Name,
		"metadata.namespace": g.Namespace,
		"spec.workload":      g.Spec.Workload,
		"spec.workload.name": g.Spec.Workload[strings.IndexByte(g.Spec.Workload, '/')+1:],
		"spec.program":       g.Spec.Program,
		"spec.signal":        g.Spec.SignalName,
		"spec.signalName":    g.Spec.SignalName,
		"spec.signature":     g.Spec.Signature,
	}
}

func selectableFields(m *metav1.ObjectMeta, spec *CoreDumpSpec, summary *CrashSummary) fields.Set {
	signature := ""
	if summary != nil {
		signature = summary.Signature
	}
	owner := cmp.Or(spec.Owner, &OwnerReference{})
	return fields.Set{
		"metadata.name":            m.Name,
		"metadata.namespace":       m.Namespace,
		"spec.podName":             spec.PodName,
		"spec.podUID":              spec.PodUID,
		"spec.containerName":       spec.ContainerName,
		"spec.nodeName":            spec.NodeName,
		"spec.owner.kind":          owner.Kind,
		"spec.owner.name":          owner.Name,
		"spec.signal":              spec.Process.SignalName,
		"spec.process.signal":      strconv.Itoa(int(spec.Process.Signal)),
		"spec.process.signalName":  spec.Process.SignalName,
		"spec.process.executable":  spec.Process.Executable,
		"status.summary.signature": signature,
	}
}

// labelConversion returns a function that validates field selectors. supported contains the fields.
func labelConversion(supported fields.Set) runtime.FieldLabelConversionFunc {
	return func(label, value string) (string, string, error) {
		if supported.Has(label) {
			return label, value, checkFieldValue(label, value)
		}
		names := strings.Join(slices.Sorted(maps.Keys(supported)), ", ")
		return "", "", fmt.Errorf("field label not supported: %q; supported: %s", label, names)
	}
}

// checkFieldValue returns an error for a value that the field can never have. Without the error,
// the list would be empty, as if there were no dumps.
func checkFieldValue(field, value string) error {
	switch field {
	case "spec.signalName":
		if value != "" && !strings.HasPrefix(value, "SIG") {
			return fmt.Errorf("%s must be a name such as SIGSEGV", field)
		}
	case "spec.workload", "status.workload":
		if value != "" && !strings.Contains(value, "/") {
			return fmt.Errorf("%s must have the form deployment/checkout", field)
		}
	case "spec.signal", "spec.process.signalName":
		if value != "" && !strings.HasPrefix(value, "SIG") {
			return fmt.Errorf("%s must be a name such as SIGSEGV; to select a number, use spec.process.signal", field)
		}
	case "spec.process.signal":
		if n, err := strconv.ParseInt(value, 10, 32); err != nil || strconv.FormatInt(n, 10) != value {
			return fmt.Errorf("%s must be a number such as 11; to select a name, use spec.signal", field)
		}
	case "status.group":
		if value != "" && len(validation.IsDNS1123Subdomain(value)) > 0 {
			return fmt.Errorf("%s is a name such as checkout-0123456789, not %.80q", field, value)
		}
	case "status.truncated":
		if value != "true" && value != "false" {
			return fmt.Errorf("%s must be true or false", field)
		}
	case "status.core.state":
		if s := CoreState(value); s != "" && s != CorePending && s != CoreStored && s != CoreMissing {
			return fmt.Errorf("%s must be %s, %s or %s", field, CorePending, CoreStored, CoreMissing)
		}
	case "spec.podName", "spec.containerName":
		if value != "" && len(validation.IsDNS1123Subdomain(value)) > 0 {
			return fmt.Errorf("%s is a name such as checkout-0, not %.80q", field, value)
		}
	}
	return nil
}
