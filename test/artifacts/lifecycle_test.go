// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/diff"

	"example.io/coredump/test/required"
)

// A rule that expires current objects would separate cores from their records.
func TestLifecycleRemovesOnlyLeftoversBelowThePrefix(t *testing.T) {
	type object = map[string]any
	want := object{"Rules": []any{object{
		"ID":                             "coredump",
		"Status":                         "Enabled",
		"Filter":                         object{"Prefix": "PREFIX/"},
		"Expiration":                     object{"ExpiredObjectDeleteMarker": true},
		"NoncurrentVersionExpiration":    object{"NoncurrentDays": 7.0},
		"AbortIncompleteMultipartUpload": object{"DaysAfterInitiation": 7.0},
	}}}
	data, err := os.ReadFile("s3/lifecycle.json")
	required.NoError(t, err)
	var got object
	required.NoError(t, json.Unmarshal(data, &got))
	if !reflect.DeepEqual(got, want) {
		t.Errorf("lifecycle.json (+) differs from the expected rule (-):\n%s", diff.Diff(want, got))
	}
}

// The request replaces all rules of a bucket, including those of its other users.
func TestNoScriptSetsTheLifecycleOfAnS3Bucket(t *testing.T) {
	scripts, err := filepath.Glob("s3/*.sh")
	if err != nil || len(scripts) == 0 {
		t.Fatalf("the scripts for S3 are %q, %v; want some", scripts, err)
	}
	for _, script := range append(scripts, "setup-common.sh") {
		text, err := os.ReadFile(script)
		required.NoError(t, err)
		for _, command := range []string{"lifecycle", "mc ilm"} {
			if strings.Contains(string(text), command) {
				t.Errorf("%s contains %q, want no change of the bucket's rules", script, command)
			}
		}
	}
}
