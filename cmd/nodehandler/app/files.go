// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish/reporting"
)

// newFiles returns the source of the files in the dump directory.
func (o *options) newFiles(root *dumpdir.Root, p *pods, reporter *reporting.Reporter) (*dumpdir.Source, error) {
	minFree, err := o.minFreeForFiles()
	if err != nil {
		return nil, err
	}
	owners := &fileOwners{Sources: &p.Sources, settings: admission.New(o.admission), reporter: reporter}
	opts := o.files
	opts.Rules.NodeName = p.Node.NodeName
	opts.MinFree = minFree
	opts.Pods = owners
	opts.Reporter = reporter
	if p.Kubernetes != nil {
		opts.Cluster = owners
	}
	return dumpdir.New(root, opts), nil
}

// minFreeForFiles returns dumpdir.Options.MinFree. --min-free=1 turns that rule off, even if no
// byte is free, because root can still write to the reserved blocks.
func (o *options) minFreeForFiles() (int64, error) {
	bytes, err := o.minFreeBytes(o.dir)
	if bytes == 1 {
		return 0, err
	}
	return bytes, err
}

// fileOwners finds the owners of the files in the dump directory. It implements dumpdir.Pods and
// dumpdir.Cluster, so that dumpdir needs neither package identity nor the analysis that it imports.
type fileOwners struct {
	*identity.Sources
	settings *admission.Admitter
	reporter *reporting.Reporter
}

func (f *fileOwners) Identify(ctx context.Context, d *v1alpha1.CoreDump) (dumpdir.Owner, error) {
	c, err := f.Sources.Identify(ctx, d)
	return fileOwner{f, c}, err
}

func (f *fileOwners) KnownOwner(name dumpdir.PathIdentity, at time.Time) (dumpdir.Owner, bool) {
	c, ok := f.KnownContainer(name.Namespace, name.Pod, name.Container, at)
	return fileOwner{f, c}, ok
}

func (f *fileOwners) LoopCoreRemoved(ctx context.Context, name dumpdir.PathIdentity, file string, written time.Time) {
	var c identity.Container
	if f.Kubernetes != nil {
		c, _ = f.KnownContainer(name.Namespace, name.Pod, name.Container, written)
	}
	f.reporter.LoopCoreRemoved(ctx, c, file)
}

func (f *fileOwners) StrayOwners(ctx context.Context, t time.Time) (owners []dumpdir.Owner, _ error) {
	pods, err := f.WholeMounts(ctx, t)
	for _, c := range pods {
		owners = append(owners, fileOwner{f, c})
	}
	return owners, err
}

// fileOwner implements dumpdir.Owner.
type fileOwner struct {
	node      *fileOwners
	container identity.Container
}

func (o fileOwner) OptedOut() bool { return o.node.settings.OptedOut(o.container.ClaimedPod()) }

func (o fileOwner) ReportRemoved(ctx context.Context, file string) {
	invalid := o.node.settings.Unreported(o.container.ClaimedPod())
	// The other settings do not apply to files.
	isOther := func(i admission.InvalidSetting) bool { return i.Key != admission.KeyCapture }
	o.node.reporter.FileOptedOut(ctx, o.container, file, slices.DeleteFunc(invalid, isOther))
}

func (o fileOwner) ReportEmpty(ctx context.Context, file string, written time.Time) {
	o.node.reporter.CoreEmpty(ctx, o.container, file, written)
}
