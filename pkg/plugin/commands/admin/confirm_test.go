// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"strings"
	"testing"

	"example.io/coredump/pkg/util/gcresult"
)

func TestCommandsShowADryRunAndPassItsCode(t *testing.T) {
	for _, test := range []struct{ command, code, args string }{
		{"prune", code, ""},
		{"prune", "", ""},
		{"release shop _unknown", "", "--release=shop --release=_unknown "},
		{"erase " + data + " bank/1", "", "--remove-namespace=" + data + " --remove-namespace=bank/1 "},
		{"restore " + data, code, "--restore-namespace=" + data + " "},
		{"restore --from-cluster=5d20 --exclude-namespaces=ci,a", code, "--restore-cluster=5d20 --exclude-namespaces=ci --exclude-namespaces=a "},
	} {
		f := newFixture(t, proposes(test.code), succeeds()).answer("y")
		f.expect(0, test.command)
		f.expectOutput("the plan\nWould change it. Continue? [y/N] Done.\n")
		confirmed := strings.TrimSuffix(test.args+"--dry-run=false --confirm="+test.code, " --confirm=")
		f.expectJobs("deleted: "+test.args+"--dry-run=true", confirmed)
	}
}

func TestFlagsSkipTheQuestion(t *testing.T) {
	for command, job := range map[string]string{
		"prune --yes":                            "--dry-run=false",
		"prune --dry-run":                        "deleted: --dry-run=true",
		"prune --confirm=" + code:                "--dry-run=false --confirm=" + code,
		"restore --yes --from-cluster=5d20":      "--restore-cluster=5d20 --dry-run=false",
		"restore " + data + " --confirm=" + code: "--restore-namespace=" + data + " --dry-run=false --confirm=" + code,
		"list":                                   "deleted: --list --dry-run=false",
		"hold shop _unknown":                     "--hold=shop --hold=_unknown --dry-run=false",
	} {
		for _, f := range []*fixture{newFixture(t, proposes(code)), newFixture(t, proposes(code)).answer("y")} {
			f.expect(0, command)
			f.expectOutput("the plan\nWould change it.\n")
			f.expectJobs(job)
		}
	}
}

func TestOnlyYesContinues(t *testing.T) {
	for _, answer := range []string{"", "n", "yesterday"} {
		f := newFixture(t, proposes(code)).answer(answer)
		f.expect(1, "prune", "nothing was changed")
		f.expectJobs("deleted: --dry-run=true")
	}
	newFixture(t, proposes(code), succeeds()).answer(" YES\r").expect(0, "prune", "Done.")
}

func TestCtrlCEndsTheQuestion(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	f := newFixture(t, proposes(code))
	f.Keyboard = typing(func() {
		interrupt()
		<-t.Context().Done()
	})
	if got := f.RunIn(ctx, "prune"); got != 130 {
		t.Errorf("prune exits with %d, want 130:\n%s", got, &f.Err)
	}
	f.expectJobs("deleted: --dry-run=true")
}

func TestQuestionNeedsTheLogAndProceed(t *testing.T) {
	withoutLog := proposes(code)
	withoutLog.kubeletError = "unable to retrieve container logs"
	for name, test := range map[string]struct {
		dryRun   *script
		exitCode int
		text     string
	}{
		"nothing to change": {exits(0, gcresult.Result{Message: "Already restored."}), 0, "Already restored.\n"},
		"refused":           {exits(1, gcresult.Result{Message: "shop has no hold."}), 1, "shop has no hold.\n"},
		"stopped":           {exits(4, gcresult.Result{Proceed: true}), 5, "code 4"},
		"no log":            {withoutLog, 5, "unable to retrieve container logs"},
		"no result":         {exitsWith(0, "", "To confirm, pass --confirm="+code+"."), 5, "no result"},
		"invalid code":      {proposes("$(STORE)"), 1, "invalid code"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, test.dryRun).answer("y")
			if f.expect(test.exitCode, "prune", test.text); strings.Contains(f.Out.String(), "Continue?") {
				t.Errorf("prune asks, want no question:\n%s", &f.Out)
			}
		})
	}
}

// The dry run of a lowered limit exits with 1.
func TestIncompleteDryRunCanBeConfirmed(t *testing.T) {
	f := newFixture(t, exits(1, gcresult.Result{Proceed: true, Confirm: code}), succeeds()).answer("y")
	f.expect(0, "prune", "Continue?")
}

func TestChangeAfterTheDryRunIsNotRetried(t *testing.T) {
	f := newFixture(t, proposes(code), exits(2, gcresult.Result{Message: "The code does not match."})).answer("y")
	f.expect(1, "prune", "The code does not match.")
}

func TestInvalidCommandLinesSendNoRequest(t *testing.T) {
	f := newFixture(t)
	for command, text := range map[string]string{
		"prune":                             "without a terminal, specify --dry-run, --confirm or --yes",
		"restore " + data:                   "without a terminal",
		"release shop":                      "without a terminal, specify --dry-run or --yes",
		"erase " + data:                     "without a terminal",
		"delete pod/pay":                    "without a terminal",
		"prune --yes --dry-run":             "only one of",
		"prune --yes --confirm=" + code:     "only one of",
		"prune --dry-run --confirm=" + code: "only one of",
		"prune --confirm=":                  "invalid --confirm",
		"prune --confirm=$(STORE)":          "invalid --confirm",
		"prune shop --yes":                  "shop",
		"release shop --confirm=" + code:    "unknown flag",
		"hold":                              "specify the name of a namespace",
		"hold shop $(STORE)":                "invalid argument",
		"release a,b --yes":                 "invalid argument",
		"erase shop --yes":                  "admin list",
		"erase shop/$(STORE) --yes":         "invalid argument",
		"restore --yes":                     "either",
		"restore shop --yes":                "admin list",
		"restore a/1 --from-cluster=1 -y":   "either",
		"restore --from-cluster= -y":        "invalid --from-cluster",
		"restore --from-cluster=$(STORE)":   "invalid --from-cluster",
		"purge":                             "unknown command",

		"restore a/1 --exclude-namespaces=a -y":                 "requires --from-cluster",
		"restore --from-cluster=1 --exclude-namespaces=$(A) -y": "invalid --exclude-namespaces",
	} {
		f.expect(2, command, text)
	}
	if len(f.Requests) > 0 {
		t.Errorf("the plugin sends %q, want no request", f.Requests)
	}
}

func TestCompletion(t *testing.T) {
	f := newFixture(t)
	f.Dump("pay-0", 0, nil)
	for command, want := range map[string]string{
		"hold bank s":                    "shop\n",
		"release s":                      "shop\n",
		"erase s":                        data + "\t",
		"erase b":                        ":4\n",
		"restore s":                      ":4\n",
		"restore --exclude-namespaces s": "shop\n",
		"delete pay":                     "pay-0\t",
	} {
		if f.Run(append([]string{"__complete"}, strings.Fields(command)...)...); !strings.HasPrefix(f.Out.String(), want) {
			t.Errorf("the completion of %q is %q, want it to begin with %q", command, &f.Out, want)
		}
	}
}
