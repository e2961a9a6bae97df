// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"example.io/coredump/test/cluster"
)

const (
	// connectionRate is the number of bytes per second that a connection to Amazon S3 transfers.
	connectionRate = 70_000_000
	// slowdown multiplies storeDelay and divides connectionRate, so that two cores are not the
	// limit. The times in the results are divided by it, including their CPU time.
	slowdown = 16
	// networkRounds is the number of times that each download is measured.
	networkRounds = 3
)

// network measures transfers of a core with a quarter of --size, through a proxy with the delay and
// the rate of a store in a cloud.
var network = benchmark{
	onRequest: "network_",
	results: []result{
		{name: "network_slowdown", Unit: "ratio"},
		{name: "network_connection_s", Unit: "s"},
		{name: "network_awscli_s", Unit: "s"},
		{name: "network_zst_s", Unit: "s"},
		{name: "network_zst_time_vs_connection", Unit: "ratio", Peer: "one connection", most: 0.25},
		{name: "network_zst_time_vs_awscli", Unit: "ratio", Peer: "aws s3 cp of the stored object"},
		{name: "network_dump_s", Unit: "s"},
		{name: "network_dump_time_vs_connection", Unit: "ratio", Peer: "one connection", most: 0.35},
		{name: "network_dump_time_vs_awscli", Unit: "ratio", Peer: "aws s3 cp of the stored object"},
		{name: "network_plugin_s", Unit: "s"},
		{name: "network_plugin_time_vs_connection", Unit: "ratio", Peer: "one connection", most: 0.666},
		{name: "network_plugin_time_vs_awscli", Unit: "ratio", Peer: "aws s3 cp - | zstd -d"},
		{name: "network_upload_s", Unit: "s"},
		{name: "network_upload_time_vs_awscli", Unit: "ratio", Peer: "aws s3 cp of the core"},
		{name: "network_rss_apiserver_mib", Unit: "MiB", most: 300},
	},
	measure: measureNetwork,
}

// remote is a control plane with programs that reach the store through a slowLink.
type remote struct {
	*control
	bench  *bench
	core   string
	values values
}

func measureNetwork(ctx context.Context, b *bench) (_ values, err error) {
	r := &remote{bench: b, values: values{"network_slowdown": slowdown}}
	if r.core, err = b.core(b.size / 4); err != nil {
		return nil, err
	}
	store, err := url.Parse(b.store.Endpoint)
	if err != nil {
		return nil, err
	}
	proxy := slowLink{delay: storeDelay * slowdown, rate: connectionRate / slowdown}.startProxy(store)
	defer proxy.Close()
	defer func() { err = errors.Join(err, b.emptyStore()) }()
	r.control, err = b.startControl(ctx)
	defer r.stop()
	if err != nil {
		return nil, err
	}
	if err := r.RestartAPIServer(ctx, time.Minute*slowdown); err != nil { // the timeout of dump
		return nil, err
	}
	r.system.Store = &cluster.Store{Endpoint: proxy.URL}
	if err := r.compareUploads(ctx); err != nil {
		return nil, err
	}
	names, err := r.serveDumps(ctx, 1)
	if err != nil {
		return nil, err
	}
	if err := r.compareDownloads(ctx, names[0]); err != nil {
		return nil, err
	}
	if err := b.downloadTogether(ctx, r.control, rawDownload(names[0], "proxy", "tar.gz")); err != nil {
		return nil, err
	}
	r.values["network_rss_apiserver_mib"], err = peakMiB(r.server.PID())
	return r.values, err
}

// compareUploads leaves the dump of the core in the store.
func (r *remote) compareUploads(ctx context.Context) error {
	aws, err := r.bench.awsUpload(ctx, r.system.Store, r.core)
	if err != nil {
		return err
	}
	ours, _, err := r.bench.upload(ctx, r.control, r.core)
	r.values["network_upload_s"] = ours.Seconds() / slowdown
	r.values["network_upload_time_vs_awscli"] = ours.Seconds() / aws.Seconds()
	return err
}

func (r *remote) compareDownloads(ctx context.Context, dump string) error {
	object, err := r.storedObject(ctx)
	if err != nil {
		return err
	}
	one, err := r.oneConnection(ctx, object)
	if err != nil {
		return err
	}
	env := "KUBECONFIG=" + r.Admin
	seconds := map[string][]float64{}
	var unpacking []float64 // the plugin writes the core itself, so its peer must do that too
	for range networkRounds {
		_, aws, err1 := r.bench.awsS3(ctx, r.system.Store, "cp --only-show-errors "+object+" object")
		_, unpacked, err5 := r.bench.awsS3(ctx, r.system.Store, "cp --only-show-errors "+object+" - | zstd -d -q -f -o unpacked")
		_, zst, err2 := r.bench.shell(ctx, rawDownload(dump, "proxy", "tar.zst")+" >archive", env)
		_, gzip, err3 := r.bench.shell(ctx, rawDownload(dump, "dump", "tar.gz")+" >archive", env)
		plugin, err4 := r.bench.download(ctx, pluginDownload(dump), r.core, env)
		if err := errors.Join(err1, err2, err3, err4, err5); err != nil {
			return err
		}
		unpacking = append(unpacking, unpacked.Seconds())
		for name, took := range map[string]time.Duration{"awscli": aws, "zst": zst, "dump": gzip, "plugin": plugin} {
			seconds[name] = append(seconds[name], took.Seconds())
		}
	}
	r.values["network_connection_s"] = one.Seconds() / slowdown
	for name, all := range seconds {
		r.values["network_"+name+"_s"] = median(all) / slowdown
		r.values["network_"+name+"_time_vs_connection"] = median(all) / one.Seconds()
		r.values["network_"+name+"_time_vs_awscli"] = median(all) / median(seconds["awscli"])
	}
	r.values["network_plugin_time_vs_awscli"] = median(seconds["plugin"]) / median(unpacking)
	return nil
}

// storedObject returns the S3 URL of the compressed core.
func (r *remote) storedObject(ctx context.Context) (string, error) {
	keys, err := r.bench.store.Keys(ctx, namespace+"/")
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(keys, func(key string) bool { return strings.HasSuffix(key, ".core.zst") })
	if i < 0 {
		return "", fmt.Errorf("the store has the keys %q, want a core", keys)
	}
	return "s3://" + cluster.Bucket + "/" + keys[i], nil
}

// oneConnection returns the duration of a single request for an object.
func (r *remote) oneConnection(ctx context.Context, object string) (time.Duration, error) {
	signed, _, err := r.bench.awsS3(ctx, r.system.Store, "presign "+object)
	if err != nil {
		return 0, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSpace(signed), nil)
	if err != nil {
		return 0, err
	}
	start := time.Now()
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("GET %s: %s", object, resp.Status)
	}
	n, err := io.Copy(io.Discard, resp.Body)
	took := time.Since(start)
	progress("%7.2fs one connection for %d bytes", took.Seconds(), n)
	return took, err
}
