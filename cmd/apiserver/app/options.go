// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"cmp"
	"fmt"
	"os"
	"time"

	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	genericoptions "k8s.io/apiserver/pkg/server/options"
	cliflag "k8s.io/component-base/cli/flag"
	logsapi "k8s.io/component-base/logs/api/v1"

	"example.io/coredump/pkg/registry/inflight"
	"example.io/coredump/pkg/storage/drivers"
	"example.io/coredump/pkg/util/bytesize"
)

// options contains the flags. It includes only those options of the generic API server that apply
// to a server without etcd and admission.
type options struct {
	store string

	maxConcurrentDownloads int
	maxDownloadsPerUser    int
	compressWorkers        int
	stallTimeout           time.Duration
	presignTTL             time.Duration
	drainTimeout           time.Duration
	shutdownDelay          time.Duration
	storeStartTimeout      time.Duration
	watchInterval          time.Duration
	recordCacheSize        string
	memoryLimit            string
	profiling              bool

	serving        *genericoptions.SecureServingOptionsWithLoopback
	authentication *genericoptions.DelegatingAuthenticationOptions
	authorization  *genericoptions.DelegatingAuthorizationOptions
	audit          *genericoptions.AuditOptions
	coreAPI        *genericoptions.CoreAPIOptions
	logs           *logsapi.LoggingConfiguration
}

func newOptions() *options {
	o := &options{
		maxConcurrentDownloads: 32,
		compressWorkers:        2,
		stallTimeout:           time.Minute,
		drainTimeout:           5 * time.Minute,
		shutdownDelay:          5 * time.Second,
		storeStartTimeout:      30 * time.Second,
		watchInterval:          5 * time.Second,
		recordCacheSize:        "128Mi",
		memoryLimit:            cmp.Or(os.Getenv("COREDUMP_MEMORY_LIMIT"), "0"),
		serving:                genericoptions.NewSecureServingOptions().WithLoopback(),
		authentication:         genericoptions.NewDelegatingAuthenticationOptions(),
		authorization:          genericoptions.NewDelegatingAuthorizationOptions(),
		audit:                  genericoptions.NewAuditOptions(),
		coreAPI:                genericoptions.NewCoreAPIOptions(),
		logs:                   logsapi.NewLoggingConfiguration(),
	}
	o.serving.BindPort = 8443 // an unprivileged port, because the server does not run as root
	// A self-signed certificate stays in memory, because the root file system is read-only.
	o.serving.ServerCert.CertDirectory = ""
	// kube-apiserver sends all requests, including downloads, over one connection.
	o.serving.HTTP2MaxStreamsPerConnection = 1000
	return o
}

// flags returns the flags in groups.
func (o *options) flags() (nfs cliflag.NamedFlagSets) {
	fs := nfs.FlagSet("store")
	drivers.AddFlag(fs, &o.store)
	fs.DurationVar(&o.storeStartTimeout, "store-start-timeout", o.storeStartTimeout,
		"Maximum time after the start that the server waits for the object store before it reports ready. After that, "+
			"readiness does not depend on the store, so that an outage of the store does not break API discovery.")

	fs = nfs.FlagSet("lists")
	fs.DurationVar(&o.watchInterval, "watch-interval", o.watchInterval,
		"Interval at which the server looks for new dumps in the object store while clients watch. "+
			"Each check is one list request. To find deletions, "+
			"the server also lists all watched records, with one request in three intervals on average.")
	fs.StringVar(&o.recordCacheSize, "record-cache-size", o.recordCacheSize,
		"Maximum memory to cache the metadata of dumps, which lists would otherwise read from the object store. "+
			"A dump needs 1Ki to 3Ki, less if similar crashes are in the cache. 0 means no cache. "+
			"The cache shrinks while requests need its memory.")
	fs.StringVar(&o.memoryLimit, "memory-limit", o.memoryLimit,
		"Memory limit of the container (environment: COREDUMP_MEMORY_LIMIT). Caches, lists and watches share a budget "+
			"of 55% of it, or of 70% of GOMEMLIMIT if that is less. The server refuses requests that do not fit. "+
			"Without both limits, the budget is 280Mi more than --record-cache-size.")

	fs = nfs.FlagSet("downloads")
	fs.IntVar(&o.maxConcurrentDownloads, "max-concurrent-downloads", o.maxConcurrentDownloads,
		"Maximum number of concurrent download requests. The server rejects more with status 429, and clients retry. "+
			"kubectl coredump sends 4 requests at a time. Dumps of one namespace can use at most three quarters of them. "+
			"While the server rejects requests, it ends running ones that average less than 64 KiB/s over a minute, the "+
			"slowest first.")
	fs.IntVar(&o.maxDownloadsPerUser, "max-concurrent-downloads-per-user", o.maxDownloadsPerUser,
		"Maximum number of concurrent download requests of one user. 0, the default, means three quarters of --max-concurrent-downloads.")
	fs.IntVar(&o.compressWorkers, "compress-workers", o.compressWorkers,
		"Number of CPU cores that a download can use for compression. Each needs a few MiB of memory.")
	fs.DurationVar(&o.stallTimeout, "stall-timeout", o.stallTimeout,
		"Time after which the server aborts a download if the client reads nothing or the object store sends nothing.")
	fs.DurationVar(&o.presignTTL, "presign-ttl", o.presignTTL,
		"Time after which presigned URLs expire, at most 1h. 0, the default, disables them. With a presigned URL, a client downloads a "+
			"core directly from the store, without further authorization. Users need the permissions to create coredumps/presign and "+
			"to get coredumps/dump. Not all stores support them; see docs/reference/store-url.md.")

	fs = nfs.FlagSet("shutdown")
	fs.DurationVar(&o.drainTimeout, "drain-timeout", o.drainTimeout,
		"Maximum time that running downloads can continue after the shutdown has begun. The terminationGracePeriodSeconds "+
			"of the pod should be longer than --shutdown-delay and --drain-timeout together.")
	fs.DurationVar(&o.shutdownDelay, "shutdown-delay", o.shutdownDelay,
		"Time that the server continues to accept requests after the shutdown has begun. /readyz fails during this time.")

	o.serving.AddFlags(nfs.FlagSet("secure serving"))
	o.coreAPI.AddFlags(nfs.FlagSet("core API"))
	o.authentication.AddFlags(nfs.FlagSet("authentication"))
	o.authorization.AddFlags(nfs.FlagSet("authorization"))
	o.audit.AddFlags(nfs.FlagSet("auditing"))
	logsapi.AddFlags(o.logs, nfs.FlagSet("logs"))

	global := nfs.FlagSet("global")
	global.BoolVar(&o.profiling, "profiling", o.profiling, "Serve /debug/pprof to authorized users.")
	global.Bool("version", false, "Print the version.")
	global.BoolP("help", "h", false, "Print this help.")
	return nfs
}

const (
	minWatchInterval = 100 * time.Millisecond
	maxWatchInterval = time.Hour
	maxRecordCache   = 64 << 30
)

func (o *options) cacheBytes() (int64, error) { return bytesize.Parse(o.recordCacheSize) }

// downloadLimits returns the limits for concurrent downloads. The limit for a namespace, which is
// also the default for a user, is three quarters of the total. With the total of 8 in the
// manifests, this is more than the 4 concurrent requests of kubectl coredump. The difference is
// necessary because the server frees a slot shortly after the client has received the last byte.
func (o *options) downloadLimits() inflight.Limits {
	total := o.maxConcurrentDownloads
	perNamespace := max(total-max(total/4, 1), 1)
	perUser := cmp.Or(o.maxDownloadsPerUser, perNamespace)
	return inflight.Limits{Total: total, PerUser: perUser, PerNamespace: perNamespace}
}

// validate returns all invalid flags in one error.
func (o *options) validate() error {
	var problems []error
	add := func(format string, args ...any) { problems = append(problems, fmt.Errorf(format, args...)) }
	if o.store == "" {
		add("--store is missing: must be the URL of the object store, such as s3://bucket/prefix or file:///path")
	}
	if o.maxConcurrentDownloads < 1 {
		add("--max-concurrent-downloads %d: must be 1 or more", o.maxConcurrentDownloads)
	}
	if o.maxDownloadsPerUser < 0 {
		add("--max-concurrent-downloads-per-user %d: must be 0 or more", o.maxDownloadsPerUser)
	}
	if o.compressWorkers < 1 || o.compressWorkers > 64 {
		add("--compress-workers %d: must be from 1 to 64", o.compressWorkers)
	}
	if o.watchInterval < minWatchInterval || o.watchInterval > maxWatchInterval {
		add("--watch-interval %v: must be from %v to %v", o.watchInterval, minWatchInterval, maxWatchInterval)
	}
	if n, err := o.cacheBytes(); err != nil {
		add("--record-cache-size %.80q: %w, or 0 for no cache", o.recordCacheSize, err)
	} else if n > maxRecordCache {
		add("--record-cache-size %s: must be at most 64Gi", o.recordCacheSize)
	}
	if _, _, err := o.memory(defaultHeap); err != nil {
		problems = append(problems, err)
	}
	if o.stallTimeout < time.Second {
		add("--stall-timeout %v: must be 1s or more", o.stallTimeout)
	}
	if ttl := o.presignTTL; ttl != 0 && (ttl < 10*time.Second || ttl > time.Hour || ttl%time.Second != 0) {
		add("--presign-ttl %v: must be 0, or whole seconds from 10s to 1h", o.presignTTL)
	}
	for _, d := range []struct {
		flag  string
		value time.Duration
	}{
		{"--drain-timeout", o.drainTimeout},
		{"--shutdown-delay", o.shutdownDelay},
		{"--store-start-timeout", o.storeStartTimeout},
	} {
		if d.value < 0 {
			add("%s %v: must be 0 or more", d.flag, d.value)
		}
	}
	problems = append(problems, o.serving.Validate()...)
	problems = append(problems, o.coreAPI.Validate()...)
	problems = append(problems, o.authentication.Validate()...)
	problems = append(problems, o.authorization.Validate()...)
	problems = append(problems, o.audit.Validate()...)
	return utilerrors.NewAggregate(problems)
}
