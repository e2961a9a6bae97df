// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"bytes"
	"encoding/json"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const azureBlobs = "Microsoft.Storage/storageAccounts/blobServices/containers/blobs"

// azureRequest is a request to Azure Blob Storage. Lists have no path.
type azureRequest struct{ action, path string }

func TestAzureRolesAllowOnlyTheRequiredActions(t *testing.T) {
	const dir = "ns/pod/app/20261222t230304z-18d3f25f78"
	const record, core, unidentified = dir + ".json", dir + ".core.zst", "_unknown/node/unknown/id.core.zst"
	const crash, unidentifiedCrash = "_crashes/ns/uid/id.json", "_unknown/_crashes/node/id.json"
	const journal, check = "_node/changes/NAME", "_node/write-test"
	const log = "_crashlogs/ns/uid/id.log.gz"
	allowed := map[string][]azureRequest{
		"nodehandler": {{"read", record}, {"read", "_gc/state.json"}, {"write", record}, {"write", core}, {"write", journal}, {"write", log},
			{"write", check}, {"write", unidentified}, {"read", crash}, {"write", crash}, {"read", unidentifiedCrash}, {"write", unidentifiedCrash}},
		"apiserver": {{"read", ""}, {"read", record}, {"read", core}, {"read", crash}, {"read", "_gc/state.json"}, {"read", journal},
			{"read", check}, {"read", log}},
		"gc": {{"read", ""}, {"read", record}, {"read", "_gc/state.json"}, {"write", "_gc/state.json"},
			{"read", crash}, {"read", unidentifiedCrash}, {"delete", crash}, {"delete", unidentifiedCrash}, {"delete", log},
			{"delete", record}, {"delete", core}, {"delete", unidentified}, {"delete", "_gc/state.json"}, {"delete", journal},
			{"delete", check}},
	}
	for _, p := range programs {
		for _, prefix := range []string{"", "east/"} {
			for _, action := range []string{"read", "write", "delete"} {
				for _, path := range []string{"", record, core, unidentified, crash, unidentifiedCrash, "_gc/state.json", journal, check, log} {
					if path == "" && action != "read" {
						continue
					}
					full := path
					if path != "" {
						full = prefix + path
					}
					want := slices.Contains(allowed[p], azureRequest{action, path})
					if got := azureAllows(t, p, prefix, azureRequest{action, full}); got != want {
						t.Errorf("%s can %s %q: %v, want %v", p, action, full, got, want)
					}
				}
				if prefix != "" && azureAllows(t, p, prefix, azureRequest{action, "west/" + record}) {
					t.Errorf("%s can %s objects outside of its prefix", p, action)
				}
			}
		}
	}
}

var (
	azureAction = regexp.MustCompile(`ActionMatches\{'` + azureBlobs + `/([a-z]+)'\}`)
	azurePath   = regexp.MustCompile(`@Resource\[` + azureBlobs + `:path\] String(Not)?Like '([^']*)'`)
)

// azureAllows reports whether the role of a program and its condition allow a request.
func azureAllows(t *testing.T, program, prefix string, r azureRequest) bool {
	t.Helper()
	var role struct {
		Name, Description                      string
		IsCustom                               bool
		Actions, DataActions, AssignableScopes []string
	}
	data, err := os.ReadFile("azure/" + program + ".json")
	if err != nil {
		t.Fatal(err)
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&role); err != nil || role.Name != "coredump-"+program || len(role.Actions) != 0 {
		t.Fatalf("role = %+v, %v; want the name coredump-%s and no Actions", role, err, program)
	}
	condition, err := os.ReadFile("azure/" + program + ".condition")
	if err != nil {
		t.Fatal(err)
	}
	return slices.Contains(role.DataActions, azureBlobs+"/"+r.action) &&
		evaluate(t, strings.ReplaceAll(string(condition), "PREFIX/", prefix), r)
}

// evaluate replaces the terms of a condition by their values, and evaluates the rest as a Go
// expression. An attribute that a request does not have does not match.
func evaluate(t *testing.T, condition string, r azureRequest) bool {
	t.Helper()
	value := map[bool]string{true: "true", false: "false"}
	s := azureAction.ReplaceAllStringFunc(condition, func(term string) string {
		return value[azureAction.FindStringSubmatch(term)[1] == r.action]
	})
	s = azurePath.ReplaceAllStringFunc(s, func(term string) string {
		match := azurePath.FindStringSubmatch(term)
		pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(match[2]), `\*`, ".*") + "$"
		return value[r.path != "" && regexp.MustCompile(pattern).MatchString(r.path) == (match[1] == "")]
	})
	s = strings.ReplaceAll(s, "SubOperationMatches{'Blob.List'}", value[r.path == ""])
	s = strings.NewReplacer("AND", "&&", "OR", "||", "NOT", "!", "\n", " ").Replace(s)
	result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, s)
	if err != nil {
		t.Fatalf("condition %s: %v", s, err)
	}
	return result.Value.String() == "true"
}
