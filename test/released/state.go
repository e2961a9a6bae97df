// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package released

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"testing"

	"example.io/coredump/test/required"
)

// CheckLoaded checks that loaded, encoded as JSON, has all values of a JSON file of a release.
func CheckLoaded(t testing.TB, file string, loaded any) {
	t.Helper()
	var want, got any
	data, err := os.ReadFile(file)
	required.NoError(t, err)
	required.NoError(t, json.Unmarshal(data, &want))
	data, err = json.Marshal(loaded)
	required.NoError(t, err)
	required.NoError(t, json.Unmarshal(data, &got))
	for _, change := range Changes("", want, got) {
		t.Errorf("%s is not loaded as the release has saved it: %s", file, change)
	}
}

// Changes lists the fields of an object that differ from those of a release. Additional fields are
// allowed.
func Changes(path string, released, now any) (all []string) {
	was, ok := released.(map[string]any)
	is, alsoObject := now.(map[string]any)
	if ok && alsoObject {
		for name, value := range was {
			all = append(all, Changes(path+"."+name, value, is[name])...)
		}
		return all
	}
	oldItems, _ := released.([]any)
	if items, _ := now.([]any); len(items) > 0 && len(items) == len(oldItems) {
		for i := range items {
			all = append(all, Changes(fmt.Sprintf("%s[%d]", path, i), oldItems[i], items[i])...)
		}
		return all
	}
	if reflect.DeepEqual(released, now) {
		return nil
	}
	return []string{fmt.Sprintf("%s was %v, is %v", path, released, now)}
}
