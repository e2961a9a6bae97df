// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"bytes"
	"encoding/json"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/diff"
)

// s3Policy is an IAM or bucket policy.
type s3Policy struct {
	Version   string
	Statement []s3Statement
}

type s3Statement struct {
	Sid                   string
	Effect                string
	Principal             map[string]string `json:",omitempty"`
	Action                []string
	Resource, NotResource string
	Condition             json.RawMessage `json:",omitempty"`
}

func TestS3PoliciesAllowOnlyTheRequiredActions(t *testing.T) {
	const bucket, all, records = "arn:aws:s3:::BUCKET", "arn:aws:s3:::BUCKET/PREFIX/*", "arn:aws:s3:::BUCKET/PREFIX/*.json"
	const unidentified = "Deny arn:aws:s3:::BUCKET/PREFIX/_unknown/*"
	const state = "arn:aws:s3:::BUCKET/PREFIX/_gc/*"
	want := map[string]map[string][]string{ // actions by program and resource
		"nodehandler": {all: {"s3:PutObject", "s3:AbortMultipartUpload"}, records: {"s3:GetObject"},
			"Deny " + state: {"s3:PutObject"}},
		"apiserver": {bucket: {"s3:ListBucket"}, all: {"s3:GetObject"}, unidentified: {"s3:GetObject"}},
		"gc": {bucket: {"s3:ListBucket", "s3:ListBucketMultipartUploads"},
			all: {"s3:DeleteObject", "s3:AbortMultipartUpload"}, records: {"s3:GetObject"}, state: {"s3:PutObject"}},
	}
	shared := read(t, "s3/bucket-policy.json")
	for _, p := range programs {
		own := read(t, "s3/"+p+".json")
		got := map[string][]string{}
		both := map[string][]string{}
		key := map[string]string{"Allow": "", "Deny": "Deny "}
		for _, s := range own.Statement {
			got[key[s.Effect]+s.Resource] = append(got[key[s.Effect]+s.Resource], s.Action...)
			if _, known := key[s.Effect]; !known || s.Principal != nil {
				t.Errorf("%s: statement = %+v, want Allow or Deny, and no principal", p, s)
			}
			if slices.Contains(s.Action, "s3:ListBucket") && !strings.Contains(string(s.Condition), `"PREFIX/*"`) {
				t.Errorf("%s can list the whole bucket", p)
			}
		}
		for _, s := range shared.Statement {
			if s.Principal["AWS"] == "coredump-"+p {
				both[key[s.Effect]+s.Resource] = append(both[key[s.Effect]+s.Resource], s.Action...)
			}
		}
		if !equal(got, want[p]) || !equal(both, want[p]) {
			t.Errorf("%s: allowed %v, by the bucket policy %v, want %v", p, got, both, want[p])
		}
	}
}

// The additional statements are only for Ceph. "make test-ceph" tests their effect.
func TestPolicyForCephExtendsTheBucketPolicy(t *testing.T) {
	const bucket, all = "arn:aws:s3:::BUCKET", "arn:aws:s3:::BUCKET/PREFIX/*"
	user := func(name string) map[string]string { return map[string]string{"AWS": "arn:aws:iam:::user/" + name} }
	want := read(t, "s3/bucket-policy.json")
	for i, s := range want.Statement {
		want.Statement[i].Principal = user(s.Principal["AWS"])
	}
	want.Statement = append(want.Statement,
		// In Ceph, an object belongs to its uploader, which has all rights that no policy denies.
		s3Statement{Sid: "NodeHandlerDenyReadingItsUploads", Effect: "Deny", Principal: user("coredump-nodehandler"),
			Action: []string{"s3:GetObject"}, NotResource: all + ".json"},
		// Requests with a version have their own actions. Ceph ignores a statement with NotAction.
		s3Statement{Sid: "NodeHandlerDenyVersionsAndACLsOfItsUploads", Effect: "Deny", Principal: user("coredump-nodehandler"),
			Action: []string{"s3:GetObject?*", "s3:PutObject?*", "s3:DeleteObject*"}, Resource: all},
		// Ceph 18 checks DeleteObjects for the bucket, and then for each key.
		s3Statement{Sid: "GCRemoveSeveralObjectsInOneRequest", Effect: "Allow", Principal: user("coredump-gc"),
			Action: []string{"s3:DeleteObject"}, Resource: bucket},
		// A backup needs the objects and their tags.
		s3Statement{Sid: "OwnerAccessUploadsOfOthers", Effect: "Allow", Principal: user("OWNER"),
			Action: []string{"s3:*"}, Resource: all},
	)
	if got := read(t, "s3/bucket-policy-ceph.json"); !reflect.DeepEqual(got, want) {
		t.Errorf("the policy for Ceph (+) differs from the extended bucket policy (-):\n%s", diff.Diff(want, got))
	}
}

func equal(a, b map[string][]string) bool {
	x, _ := json.Marshal(a) // the keys of maps are sorted
	y, _ := json.Marshal(b)
	return bytes.Equal(x, y)
}

func read(t *testing.T, name string) s3Policy {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	var p s3Policy
	if err := decoder.Decode(&p); err != nil {
		t.Fatalf("decode %s: %v", name, err)
	}
	return p
}
