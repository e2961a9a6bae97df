// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"iter"
	"slices"
	"strings"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/gcresult"
)

// listValues yields the values of a flag that takes lists with commas, and omits repeated ones. A
// list can end with a comma.
func listValues(lists []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		seen := map[string]bool{}
		for _, list := range lists {
			for value := range strings.SplitSeq(strings.TrimSuffix(strings.TrimSpace(list), ","), ",") {
				if value = strings.TrimSpace(value); !seen[value] && !yield(value) {
					return
				}
				seen[value] = true
			}
		}
	}
}

// names parses the values of a flag that takes names of namespaces.
func (p *problems) names(flag string, lists []string) []string {
	names := slices.Collect(listValues(lists))
	for _, name := range names {
		if !storage.ValidNamespaceOrUnknown(name) {
			p.add("%s: %.200q: must be the name of a namespace without a UID, or %s", label(flag), name, storage.UnknownNamespace)
		}
	}
	return names
}

// namespaceIDs parses the values of a flag that takes NAME/UID.
func (p *problems) namespaceIDs(flag string, lists []string) (ids []retention.NamespaceID) {
	for value := range listValues(lists) {
		name, uid, _ := strings.Cut(value, "/")
		if !storage.ValidNamespace(name) || !storage.ValidUID(uid) {
			p.add("%s: %.200q: must be NAME/UID of a namespace, as in %s", label(flag), value, label("list"))
		}
		ids = append(ids, retention.NamespaceID{Name: name, UID: uid})
	}
	return ids
}

// crashNames parses the values of --remove-crash, and omits repeated names. It refuses an empty
// one even at the end, because the crash of an empty variable would stay without a word.
func (p *problems) crashNames(lists []string) (names []storage.Key) {
	seen := map[storage.Key]bool{}
	for value := range strings.SplitSeq(strings.Join(lists, ","), ",") {
		namespace, name, _ := strings.Cut(strings.TrimSpace(value), "/")
		k, err := storage.ParseName(namespace, name)
		if err != nil {
			p.add("%s: %.400q: must be NAMESPACE/POD.CONTAINER.ID, with a name from kubectl coredump list: %w", label("remove-crash"), value, err)
		} else if !seen[k] {
			seen[k] = true
			names = append(names, k)
		}
	}
	return names
}

// code parses the value of --confirm.
func (p *problems) code(value string) string {
	if !gcresult.ValidCode(value) {
		p.add("--confirm %.80q: must be the %d hexadecimal digits that the same command prints with --dry-run", value, gcresult.CodeLength)
	}
	return value
}
