// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"os"
	"path"
	"path/filepath"
	"testing"
)

// shopClaims describes a node on which only the namespace shop has a claim for cores.
type shopClaims struct {
	*fakePods
	unlisted bool
}

func (c shopClaims) ClaimsCores(namespace string) (claims, known bool) {
	return namespace == "shop" && !c.unlisted, !c.unlisted
}

func TestCoreInAClaimWithoutSubPathExprBelongsToItsNamespace(t *testing.T) {
	const quarantine = ""
	defaults := PathIdentity{Namespace: "shop", Pod: "web", Container: "main"}
	for _, c := range []struct {
		dir      string
		defaults PathIdentity
		want     string
	}{
		{dir: "shop", want: "shop/unknown/unknown"},
		{dir: "shop/cart-0", want: "shop/cart-0/unknown"},
		{dir: "shop/$(POD)/app", want: "shop/unknown/app"},
		{dir: "shop/cart-0/$(NAME)", want: "shop/cart-0/unknown"},
		{dir: "shop", defaults: PathIdentity{Pod: "web"}, want: "shop/web/unknown"},
		{dir: "shop/$(POD)/$(NAME)", defaults: defaults, want: "shop/web/main"},
		{dir: "redis", want: quarantine},
		{dir: "$(NAMESPACE)/shop/app", want: quarantine},
		{dir: ".", defaults: PathIdentity{Namespace: "shop"}, want: quarantine},
	} {
		f := newFixture(t)
		f.opts.Cluster = shopClaims{fakePods: f.pods}
		f.opts.Rules.Defaults = c.defaults
		write(t, filepath.Join(f.dir, c.dir, "core.1"), core(5000))
		got := quarantine
		for _, d := range f.scanOnce(t) {
			o, err := d.Open()
			must(t, err)
			got = path.Join(o.Record.Namespace, o.Record.Spec.PodName, o.Record.Spec.ContainerName)
			must(t, o.File.Close())
		}
		if notes := f.quarantined(t); got != c.want || len(notes) == 1 != (c.want == quarantine) {
			t.Errorf("a core in %s with %+v is offered as %q, with %d files in the quarantine; want %q", c.dir, c.defaults, got, len(notes), c.want)
		}
	}
}

func TestOtherFilesOfAClaimAreTreatedAsBefore(t *testing.T) {
	f := newFixture(t)
	f.opts.Cluster = shopClaims{fakePods: f.pods}
	f.opts.Rules.ByContent = true
	f.opts.Rules.HeapDumps = true
	f.opts.Rules.MaxSize = 6000
	ignored := map[string][]byte{"shop/core-other": core(5000), "shop/mine.hprof": []byte("JAVA PROFILE 1.0.2\x00")}
	for name, data := range ignored {
		write(t, filepath.Join(f.dir, name), data)
	}
	write(t, filepath.Join(f.dir, "shop/core.1"), core(7000))
	f.expect(t)
	if notes := f.quarantined(t); len(notes) != 1 {
		t.Errorf("the quarantine has %q, want only the core that is too large", notes)
	}
	for name := range ignored {
		if _, err := os.Stat(filepath.Join(f.dir, name)); err != nil {
			t.Errorf("%s has moved, want it to stay: %v", name, err)
		}
	}
}

func TestUnidentifiedCoreWaitsForTheListOfPods(t *testing.T) {
	f := newFixture(t)
	f.opts.Cluster = shopClaims{fakePods: f.pods, unlisted: true}
	write(t, filepath.Join(f.dir, "shop/core.1"), core(5000))
	f.expect(t)
	f.opts.Cluster = shopClaims{fakePods: f.pods}
	f.expect(t, "shop/core.1")
}
