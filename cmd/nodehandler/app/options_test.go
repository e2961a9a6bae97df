// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"bytes"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"example.io/coredump/pkg/node/pod/identity"
)

// parse parses and validates a command line.
func parse(t *testing.T, args ...string) (*options, error) {
	t.Helper()
	o, flags := newOptions()
	all := pflag.NewFlagSet("nodehandler", pflag.ContinueOnError)
	for _, fs := range flags.FlagSets {
		all.AddFlagSet(fs)
	}
	must(t, all.Parse(args))
	return o, o.validate(all.Args())
}

func TestInvalidOptionsAreReportedTogether(t *testing.T) {
	t.Setenv("COREDUMP_STORE", "")
	for flag, want := range map[string]string{
		"--store=":                        "--store is missing: must be",
		"--workers=65":                    "--workers 65: must be from 1 to 64",
		"--compression-workers=65":        "--compression-workers 65: must be from 1 to 64",
		"--compression=lz4":               `--compression: invalid compression "lz4": must be zstd, gzip or none`,
		"--core-name-template=core.%x":    `--core-name-template "core.%x" contains the specifier "%x": allowed are %e`,
		"--settle=0s":                     "--settle 0s: must be 10ms or more",
		"--rescan-interval=1ms":           "--rescan-interval 1ms: must be 1s or more",
		"--retry-max-backoff=0s":          "--retry-max-backoff 0s: must be",
		"--shutdown-grace=-1s":            "--shutdown-grace -1s: must be 0s or more",
		"--max-size=much":                 `--max-size "much": must be`,
		"--default-namespace=A":           `--default-namespace "A": must be a DNS label`,
		"--default-pod=a..b":              `--default-pod "a..b": must be a DNS subdomain`,
		"--default-container=a.b":         `--default-container "a.b": must be a DNS label`,
		"--kubernetes=maybe":              `--kubernetes "maybe": must be auto, required or off`,
		"--listen-address=127.0.0.1":      "--listen-address: address 127.0.0.1: missing port",
		"--capture=ptrace":                `--capture "ptrace": must be pipe, socket, file or none`,
		"--capture-default=maybe":         `--capture-default "maybe": must be enabled or disabled`,
		"--opted-out-action=keep":         `--opted-out-action "keep": must be drop or forward`,
		"--suid-dumpable=1":               `--suid-dumpable "1": must be keep, 0 or 2`,
		"--truncated-size=0":              `--truncated-size "0": must be a positive number of bytes`,
		"--spool-size=much":               `--spool-size "much": must be a positive number of bytes`,
		"--spool-size=64Ki":               `--spool-size "64Ki": must be at least 4Mi`,
		"--spool-size=64":                 `--spool-size "64": must have a unit`,
		"--min-free=ten%":                 `--min-free "ten%": must be a number of bytes or from 0% to 90%`,
		"--min-free=10x%":                 `--min-free "10x%"`,
		"--min-free=91%":                  `--min-free "91%"`,
		"--core-pipe-limit=0":             "--core-pipe-limit 0: must be from 1 to 1024",
		"--max-captures=0":                "--max-captures 0: must be from 1 to 1024",
		"--max-per-hour=0":                "--max-per-hour 0: must be from 1",
		"--max-per-stack-per-hour=0":      "--max-per-stack-per-hour 0: must be from 1",
		"--max-per-namespace-per-hour=-1": "--max-per-namespace-per-hour -1: must be from 0",
		"--min-free-inodes=-1":            "--min-free-inodes -1: must be from 0",
		"--log-lines=100001":              "--log-lines 100001: must be from 0 to 100000",
		"--capture-timeout=2h":            "--capture-timeout 2h0m0s: must be from 1s to 1h0m0s",
		"--capture-stall-timeout=0s":      "--capture-stall-timeout 0s: must be from 1s",
		"--answer-timeout=0":              "--answer-timeout 0s: must be from 10ms to 10s",
		"--answer-timeout=1m":             "--answer-timeout 1m0s: must be from 10ms to 10s",
		"--kernel-settings-interval=1ms":  "--kernel-settings-interval 1ms: must be from 1s",
		"--host-dir=opt":                  `--host-dir "opt": must be an absolute path`,
		"--proc-sys=%p":                   `--proc-sys "%p": must be`,
		"--core-socket=/run/a b":          `--core-socket "/run/a b": must be`,
		"--corepipe=corepipe":             `--corepipe "corepipe": must be`,
	} {
		_, err := parse(t, "--max-captures=0", flag)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "DIRECTORY is missing") || !strings.Contains(err.Error(), "--max-captures") {
			t.Errorf("parse(%s) = %v, want an error with %q, the missing DIRECTORY and --max-captures", flag, err, want)
		}
	}
	for want, args := range map[string][]string{
		"not allowed with --kubernetes=off":            {"--kubernetes=off", "--kubeconfig=y"},
		"must not be longer than --capture-timeout 1s": {"--capture-timeout=1s", "--answer-timeout=2s"},
	} {
		if _, err := parse(t, append(args, "--store=file:///x", "/d")...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("parse(%q) = %v, want an error with %q", args, err, want)
		}
	}
}

func TestDefaultAnswerTimeoutLeavesTimeForTheCopy(t *testing.T) {
	for args, want := range map[string]string{
		"":                                     "5s",
		"--capture-timeout=1h":                 "5s",
		"--capture-timeout=20s":                "2s",
		"--capture-timeout=2s":                 "500ms",
		"--capture-timeout=1s":                 "500ms",
		"--capture=socket":                     "500ms",
		"--capture=socket --answer-timeout=3s": "3s",
		"--answer-timeout=100ms":               "100ms",
	} {
		o, err := parse(t, append(strings.Fields(args), "--store=file:///x", "/d")...)
		must(t, err)
		if got := o.capture.AnswerTimeout.String(); got != want {
			t.Errorf("with the flags %q, a crash waits %s for its decision, want %s", args, got, want)
		}
	}
}

func TestDefaultsComeFromEnvironment(t *testing.T) {
	t.Setenv("NODE_NAME", "n1")
	t.Setenv("CLUSTER_NAME", "prod")
	t.Setenv("COREDUMP_STORE", "file:///store")
	o, err := parse(t, "/dumps")
	must(t, err)
	if o.dir != "/dumps" || o.node != (identity.Node{NodeName: "n1", ClusterName: "prod"}) || o.store != "file:///store" {
		t.Errorf("options = %+v, want the directory /dumps, node n1, cluster prod and store file:///store", o)
	}
}

func TestValidOptionsAreAcceptedByCorepipe(t *testing.T) {
	for _, args := range [][]string{
		{}, {"--capture-timeout=1h", "--capture-stall-timeout=1h", "--answer-timeout=10s", "--max-captures=1024"},
		{"--capture-timeout=10s", "--answer-timeout=10s"}, {"--min-free=0%"}, {"--min-free=90%"}, {"--min-free=20Gi", "--min-free-inodes=0"},
		{"--truncated-size=100Ki", "--spool-size=1e12", "--max-size=500k", "--min-free=1"},
		{"--truncated-size=1", "--max-size=1"}, {"--truncated-size=1Ki", "--max-size=1Ki", "--min-free=1Ki"},
		{"--capture=file", "--spool-size=100Ki"},
		{"--include-cmdline", "--include-environ", "--include-environ-values"},
	} {
		o, err := parse(t, append(args, "--store=file:///x", t.TempDir())...)
		must(t, err)
		s, err := o.openSpool()
		must(t, err)
		if _, err := o.capture.Encode(); err != nil {
			t.Errorf("%q: encode the settings of corepipe: %v", args, err)
		}
		s.Close()
	}
}

func TestFreeSpaceExceedsEvictionThresholdsOfKubelet(t *testing.T) {
	const threshold, afterGC = 15, 20 // imagefs.available<15%, and the free space after image garbage collection
	o, err := parse(t, "--store=file:///x", t.TempDir())
	must(t, err)
	s, err := o.openSpool()
	must(t, err)
	defer s.Close()
	all, err := (&options{minFreePercent: 100}).minFreeBytes(o.dir)
	must(t, err)
	if free := o.capture.MinFreeBytes; free <= all/100*threshold || free >= all/100*afterGC {
		t.Errorf("dumps leave %d bytes of %d free", free, all)
	}
	if free := o.copyLimits().FreePercent; free <= threshold || free >= afterGC {
		t.Errorf("copies leave %d%% free", free)
	}
}

func TestHelpContainsImportantTopics(t *testing.T) {
	cmd := NewCommand(t.Context())
	var out bytes.Buffer
	cmd.SetOut(&out)
	must(t, cmd.Help())
	for _, want := range []string{"docs/reference/capture.md", "DIRECTORY", "--core-name-template", "file:///path", "docs/reference/store-url.md", "--shutdown-grace", ".aside"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("--help does not contain %s", want)
		}
	}
}

func TestSizesWithoutUnitAreRefused(t *testing.T) {
	for _, flag := range []string{"--max-size", "--truncated-size", "--min-free"} {
		for value, example := range map[string]string{"2": "2Mi", "0.2": "0.2Gi", "2048": "2048Mi"} {
			want := flag + ` "` + value + `": must have a unit, as in 512Mi or 64Ki, or be 1`
			if _, err := parse(t, "--store=file:///x", flag+"="+value, "/d"); err == nil || err.Error() != want {
				t.Errorf("parse(%s=%s) = %v, want %q", flag, value, err, want)
			}
			if _, err := parse(t, "--store=file:///x", flag+"="+example, "/d"); err != nil {
				t.Errorf("parse(%s=%s) = %v, want that the example is valid", flag, example, err)
			}
		}
	}
}

func TestFlagOfTheDirectUploadOverridesItsVariable(t *testing.T) {
	for _, c := range []struct {
		variable, flag string
		want           bool
	}{
		{"", "--workers=1", true}, {"", "--direct-upload=false", false},
		{"false", "--workers=1", false}, {"false", "--direct-upload=true", true},
	} {
		t.Setenv(directUploadVariable, c.variable)
		if o, err := parse(t, c.flag, "--store=file:///x", "/d"); err != nil || o.directUpload != c.want {
			t.Errorf("with the variable %q and %s, direct uploads are on: %t, want %t; %v", c.variable, c.flag, o.directUpload, c.want, err)
		}
	}
	t.Setenv(directUploadVariable, "off")
	const want = `COREDUMP_DIRECT_UPLOAD "off": must be true or false`
	if _, err := parse(t, "--store=file:///x", "/d"); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("parse returns %v, want %q", err, want)
	}
}
