// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"example.io/coredump/test/cluster"
)

const (
	// downloaders is the number of concurrent downloads.
	downloaders = 6
	// kills is the number of times that a download with the plugin is killed.
	kills = 20
	// rateRounds is the number of comparisons with constant bytes. Their results vary by 10%.
	rateRounds = 9
)

// downloads measures downloads of a large core through kube-apiserver.
var downloads = benchmark{
	results: []result{
		{name: "rss_apiserver_mib", Unit: "MiB", most: 300},
		{name: "large_rss_nodehandler_mib", Unit: "MiB", most: 100},
		{name: "download_mib_s", Unit: "MiB/s"},
		{name: "large_zst_time_vs_constant", Unit: "ratio", Peer: "as many constant bytes", most: 1.11},
		{name: "large_plugin_s", Unit: "s"},
		{name: "large_unpacked_vs_plugin", Unit: "ratio", Peer: "kubectl get --raw | tar -xz", least: 3},
		{name: "large_killed_fetched", Unit: "ratio", Peer: "bytes of the object", most: 1.1},
	},
	measure: measureDownloads,
}

func measureDownloads(ctx context.Context, b *bench) (v values, err error) {
	core, err := b.core(b.size)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.emptyStore()) }()
	c, names, err := b.startWithDumps(ctx, core)
	defer c.stop()
	if err != nil {
		return nil, err
	}
	env := "KUBECONFIG=" + c.Admin
	plugin := pluginDownload(names[0])
	ours, err := b.download(ctx, plugin, core, env)
	if err != nil {
		return nil, err
	}
	// The format tar.gz needs the most memory, because the server decompresses zstd and compresses
	// with gzip for each client. The plugin verifies the SHA-256, so tar's output is hashed, too.
	raw := rawDownload(names[0], "proxy", "tar.gz")
	_, unpacked, err := b.shell(ctx, raw+" | tar -xz; find . -type f -size +1M -exec sha256sum {} +", env)
	if err != nil {
		return nil, err
	}
	ratio, err := b.compareWithConstant(ctx, c, rawDownload(names[0], "proxy", "tar.zst"))
	if err != nil {
		return nil, err
	}
	fetched, err := b.killed(ctx, c, plugin, ours)
	if err != nil {
		return nil, err
	}
	start := time.Now()
	if err := b.downloadTogether(ctx, c, raw); err != nil {
		return nil, err
	}
	took := time.Since(start)
	peak, err := peakMiB(c.server.PID())
	return values{
		"rss_apiserver_mib":          peak,
		"large_rss_nodehandler_mib":  c.handlerMiB,
		"download_mib_s":             float64(downloaders*b.size>>20) / took.Seconds(),
		"large_zst_time_vs_constant": ratio,
		"large_plugin_s":             ours.Seconds(),
		"large_unpacked_vs_plugin":   unpacked.Seconds() / ours.Seconds(),
		"large_killed_fetched":       fetched,
	}, err
}

// downloadTogether runs a raw download for all downloaders at the same time.
func (b *bench) downloadTogether(ctx context.Context, c *control, raw string) error {
	group, ctx := errgroup.WithContext(ctx)
	for range downloaders {
		group.Go(func() error {
			_, _, err := b.shell(ctx, raw+" >/dev/null", "KUBECONFIG="+c.Admin)
			return err
		})
	}
	return group.Wait()
}

// pluginDownload returns the command that downloads a dump with the plugin.
func pluginDownload(name string) string {
	return fmt.Sprintf("kubectl coredump download -n %s %s", namespace, name)
}

// rawDownload returns the command that downloads a dump without the plugin.
func rawDownload(name, subresource, format string) string {
	return fmt.Sprintf("kubectl get --raw '/apis/coredump.example.io/v1alpha1/namespaces/%s/coredumps/%s/%s?format=%s'",
		namespace, name, subresource, format)
}

// download returns the duration of a download with the plugin, and then compares it with the core.
func (b *bench) download(ctx context.Context, plugin, core, env string) (took time.Duration, err error) {
	dir, err := os.MkdirTemp(b.dir, "download-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	if _, took, err = b.shellIn(ctx, dir, plugin, env); err == nil {
		_, _, err = b.shellIn(ctx, dir, "cmp *.core "+core)
	}
	return took, err
}

// compareWithConstant returns how many times as long a download takes as equally many constant
// bytes.
func (b *bench) compareWithConstant(ctx context.Context, c *control, download string) (float64, error) {
	env := "KUBECONFIG=" + c.Admin
	size, _, err := b.shell(ctx, download+" | wc -c", env)
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseInt(strings.TrimSpace(size), 10, 64)
	if err != nil {
		return 0, err
	}
	server, err := c.serveConstant(ctx, n)
	if err != nil {
		return 0, err
	}
	defer server.Close()
	var ratios []float64
	commands := [2]string{download, "kubectl get --raw " + constantPath}
	for round := range rateRounds {
		var took [2]time.Duration
		for _, i := range []int{round % 2, 1 - round%2} { // the order alternates, because later downloads are faster
			if _, took[i], err = b.shell(ctx, commands[i]+" >/dev/null", env); err != nil {
				return 0, err
			}
		}
		ratios = append(ratios, took[0].Seconds()/took[1].Seconds())
	}
	return median(ratios), nil
}

// killed kills the plugin at random moments of a download, and finally lets it finish. It returns
// the bytes that apiserver sent, for each byte of the stored object.
func (b *bench) killed(ctx context.Context, c *control, plugin string, takes time.Duration) (float64, error) {
	dir, err := os.MkdirTemp(b.dir, "killed-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	before, err := cluster.Sent(c.Dir)
	if err != nil {
		return 0, err
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	for range kills {
		killed, cancel := context.WithTimeout(ctx, time.Duration(rnd.Int64N(int64(takes)/kills)))
		_, _, _ = b.shellIn(killed, dir, "exec "+strings.Replace(plugin, "kubectl ", "kubectl-", 1), "KUBECONFIG="+c.Admin)
		cancel()
	}
	if _, _, err := b.shellIn(ctx, dir, plugin, "KUBECONFIG="+c.Admin); err != nil {
		return 0, err
	}
	after, err := cluster.Sent(c.Dir)
	if err != nil {
		return 0, err
	}
	size, err := c.Kubectl(ctx, c.Admin, "get", "coredumps", "-n", namespace, "-o", "jsonpath={.items[0].status.storedSize}")
	if err != nil {
		return 0, err
	}
	var stored float64
	_, err = fmt.Sscan(string(size), &stored)
	return float64(after-before) / stored, err
}

// startWithDumps starts a control plane and apiserver, and uploads core files. It returns the names
// of the dumps. The caller must stop the control plane, also after an error.
func (b *bench) startWithDumps(ctx context.Context, cores ...string) (c *control, names []string, err error) {
	c, err = b.startControl(ctx)
	if err != nil {
		return c, nil, err
	}
	if _, c.handlerMiB, err = b.upload(ctx, c, cores...); err != nil {
		return c, nil, err
	}
	names, err = c.serveDumps(ctx, len(cores))
	return c, names, err
}

// serveDumps starts apiserver, and returns the names of the dumps, of which there must be n.
func (c *control) serveDumps(ctx context.Context, n int) (names []string, err error) {
	if c.server, err = c.system.StartAPIServer(ctx); err != nil {
		return nil, err
	}
	out, err := c.Kubectl(ctx, c.Admin, "get", "coredumps", "-n", namespace, "-o", "jsonpath={.items[*].metadata.name}")
	names = strings.Fields(string(out))
	if err == nil && len(names) != n {
		err = fmt.Errorf("there are dumps %v, want %d", names, n)
	}
	return names, err
}
