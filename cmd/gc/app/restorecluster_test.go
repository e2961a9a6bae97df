// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/test/required"
)

const fromBlue = "--restore-cluster=" + blue

func TestRestoreOfACluster(t *testing.T) {
	// replaced stores crashes of shop and bank in blue, and creates these names in green.
	replaced := func(l *life) *life {
		return l.crashed("shop/1").crashed("bank/2").gc(0, "").in(green).create("shop/11").create("bank/12")
	}
	runLives(t, map[string]func(*life){
		"gives each name its data": func(l *life) {
			replaced(l).unchanged(func() {
				l.gc(0, "", fromBlue, "--dry-run").says("Would give the data of 2 names to their present users.")
			})
			l.gc(0, "", fromBlue, l.code()).inherits("shop/11", "1").inherits("bank/12", "2").counts("shop/11", 2).kept("shop/1", "bank/2")
		},
		"needs a code": func(l *life) { replaced(l).refuses("", fromBlue).prints("needs the code of its dry run") },
		"refuses the code if a further name exists": func(l *life) {
			l.crashed("ci/3")
			code := replaced(l).gc(0, "", fromBlue, "--dry-run").code()
			l.create("ci/13").refuses("", fromBlue, code)
		},
		"omits other clusters, and names that do not exist": func(l *life) {
			l.crashed("gone/3").in("red").crashed("ci/4").in(blue)
			replaced(l).create("ci/14").gc(0, "", fromBlue, confirm).says("Gave the data of 2 names to their present users.").inherits("ci/14", "")
		},
		"omits and prints an earlier tenant": func(l *life) {
			replaced(l.crashed("shop/0")).gc(0, "", fromBlue, confirm).prints("Omitted shop/0:").inherits("shop/11", "1")
		},
		"omits a UID that a selected one has inherited": func(l *life) {
			l.crashed("shop/0").crashed("shop/1").restore(0, "shop/0").in(green).create("shop/11").
				gc(0, "", fromBlue, confirm).inherits("shop/11", "0 1")
		},
		"shows and covers what a selected UID has inherited": func(l *life) {
			code := replaced(l.crashed("shop/0")).gc(0, "", fromBlue, "--dry-run").code()
			l.in(blue).restore(0, "shop/0").in(green).refuses("", fromBlue, code).gc(0, "", fromBlue, "--dry-run").
				prints("Would give the data of shop/1 and shop/0 to shop/11 (dumps: 2).")
			if strings.Contains(l.out, "Omitted") {
				l.t.Errorf("gc calls a UID omitted that it would give:\n%s", l.out)
			}
		},
		"says if the deletions are unknown, and skips a name with several UIDs": func(l *life) {
			_, err := replaced(l.crashed("shop/0")).objects.Delete(l.t.Context(), retention.StateKey(blue))
			required.NoError(l.t, err)
			l.gc(1, "", fromBlue, confirm).prints("shop/0 is not restored").prints("shop/1 is not restored").
				inherits("shop/11", "").inherits("bank/12", "2").contains(l.result.Message, "earlier tenants can be among")
			l.gc(0, "", fromBlue, "--exclude-namespaces=shop", confirm).inherits("shop/11", "")
		},
		"excludes names": func(l *life) {
			replaced(l).gc(0, "", fromBlue, "--exclude-namespaces=bank", confirm).inherits("shop/11", "1").inherits("bank/12", "")
		},
		"refuses a misspelled exclusion": func(l *life) {
			code := replaced(l).gc(0, "", fromBlue, "--dry-run").code()
			l.refuses("", fromBlue, "--exclude-namespaces=bnak", code).prints("has no data of bnak").
				refuses("", fromBlue, "--exclude-namespaces=", code).refuses("", "--exclude-namespaces=bank")
		},
		"fails if nothing is selected": func(l *life) {
			replaced(l).gc(1, "", "--restore-cluster=bleu", "--dry-run").wantNoCode().contains(l.result.Message, "has no data to restore")
			l.refuses("", "--restore-cluster=", "--dry-run").refuses("", "--restore-cluster=a'b", "--dry-run")
		},
		"in the same cluster": func(l *life) {
			l.crashed("shop/1").crashed("bank/2").create("shop/3").gc(0, "").gc(0, "", fromBlue, confirm).
				says("Gave the data of 1 name to its present users.").inherits("shop/3", "1")
		},
		"gives nothing to a later owner": func(l *life) {
			replaced(l).gc(0, "", fromBlue, confirm).create("shop/21").gc(1, "", fromBlue, confirm).inherits("shop/21", "")
		},
	})
}

func TestSameCodeFinishesAKilledRestoreOfACluster(t *testing.T) {
	for writes, killed := 0, true; killed; writes++ {
		l := newLife(t).crashed("shop/1").crashed("bank/2").gc(0, "").in(green).create("shop/11").create("bank/12")
		code := l.gc(0, "", fromBlue, "--dry-run").code()
		killed = l.dies(writes, func() { l.run(fromBlue, code) })
		l.gc(0, "", fromBlue, code).inherits("shop/11", "1").inherits("bank/12", "2").counts("shop/11", 2).counts("bank/12", 2)
	}
}
