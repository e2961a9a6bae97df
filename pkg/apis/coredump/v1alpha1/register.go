// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.io/coredump/pkg/apis/coredump"
)

// SchemeGroupVersion is the group and version of the types in this package.
var SchemeGroupVersion = schema.GroupVersion{Group: coredump.GroupName, Version: "v1alpha1"}

var (
	// SchemeBuilder registers the types of this package.
	SchemeBuilder = runtime.NewSchemeBuilder(addKnownTypes)
	// AddToScheme registers the types of this package with a scheme.
	AddToScheme = SchemeBuilder.AddToScheme
)

// CauseCorrupt is the cause of a Status with the code 500 if a stored object does not match its
// record. A retry does not help.
const CauseCorrupt metav1.CauseType = "Corrupt"

// Kind returns the GroupKind for a kind.
func Kind(kind string) schema.GroupKind {
	return SchemeGroupVersion.WithKind(kind).GroupKind()
}

// Resource returns the GroupResource for a resource.
func Resource(resource string) schema.GroupResource {
	return SchemeGroupVersion.WithResource(resource).GroupResource()
}

func addKnownTypes(scheme *runtime.Scheme) error {
	scheme.AddKnownTypes(SchemeGroupVersion, types()...)
	metav1.AddToGroupVersion(scheme, SchemeGroupVersion)
	return errors.Join(
		scheme.AddFieldLabelConversionFunc(SchemeGroupVersion.WithKind("CoreDump"), labelConversion(SelectableFields(&CoreDump{}))),
		scheme.AddFieldLabelConversionFunc(SchemeGroupVersion.WithKind("PodCrash"), labelConversion(SelectableCrashFields(&PodCrash{}))),
		scheme.AddFieldLabelConversionFunc(SchemeGroupVersion.WithKind("CrashGroup"), labelConversion(SelectableGroupFields(&CrashGroup{}))),
	)
}

func types() []runtime.Object {
	return []runtime.Object{
		&CoreDump{}, &CoreDumpList{}, &CoreDumpEndpoint{}, &CoreDumpEndpointList{},
		&PodCrash{}, &PodCrashList{}, &PodCrashLog{}, &CrashGroup{}, &CrashGroupList{}, &PresignedURL{},
	}
}

// AddInternalToScheme also registers the types as the internal types of the group, which the
// generic API server requires. With a single version, no conversion is necessary.
func AddInternalToScheme(scheme *runtime.Scheme) error {
	scheme.AddKnownTypes(schema.GroupVersion{Group: coredump.GroupName, Version: runtime.APIVersionInternal},
		types()...)
	return nil
}
