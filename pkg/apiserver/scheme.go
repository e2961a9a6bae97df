// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/runtime/serializer/cbor"

	"example.io/coredump/pkg/apis/coredump/install"
)

var (
	// Scheme contains the types of the API.
	Scheme = runtime.NewScheme()
	// Codecs encodes and decodes the types of Scheme.
	Codecs = serializer.NewCodecFactory(Scheme)
	// resourceCodecs also supports CBOR, which clients decode three times as fast as JSON. It
	// encodes lists object by object, so that a response needs no memory.
	resourceCodecs = withoutProtobuf{serializer.NewCodecFactory(Scheme,
		serializer.WithStreamingCollectionEncodingToJSON(), serializer.WithSerializer(streamingCBOR))}
)

func init() {
	install.Install(Scheme)
	// All API groups use Status and the options of lists and watches from the group "".
	metav1.AddToGroupVersion(Scheme, schema.GroupVersion{Version: "v1"})
}

func streamingCBOR(creater runtime.ObjectCreater, typer runtime.ObjectTyper) runtime.SerializerInfo {
	info := cbor.NewSerializerInfo(creater, typer)
	info.Serializer = cbor.NewSerializer(creater, typer, cbor.StreamingCollectionsEncoding(true))
	return info
}

// withoutProtobuf negotiates all encodings except protobuf, which the types of this API do not
// support. A client that prefers protobuf gets the next type that it accepts. For Kubernetes
// clients, this is JSON.
type withoutProtobuf struct{ runtime.NegotiatedSerializer }

// SupportedMediaTypes returns all encodings except protobuf.
func (s withoutProtobuf) SupportedMediaTypes() []runtime.SerializerInfo {
	types := slices.Clone(s.NegotiatedSerializer.SupportedMediaTypes())
	return slices.DeleteFunc(types, func(i runtime.SerializerInfo) bool { return i.MediaType == runtime.ContentTypeProtobuf })
}
