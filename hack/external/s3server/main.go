// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command s3server is the S3 server of the tests: versitygw with only the backend "posix", which
// compiles faster. It accepts the same arguments for the flags below, and the environment variables
// VGW_META_SIDECAR and VGW_DEFAULT_ETAG. Each bucket is a subdirectory of DIRECTORY. Without
// VGW_META_SIDECAR, the file system must support extended attributes, as ext4, xfs and tmpfs do.
//
//	s3server [flags] posix DIRECTORY
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/versity/versitygw/backend/meta"
	"github.com/versity/versitygw/backend/posix"
	"github.com/versity/versitygw/embedgw"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "s3server:", err)
		os.Exit(1)
	}
}

func run() error {
	port := flag.String("port", ":7070", "address to listen on")
	access := flag.String("access", os.Getenv("ROOT_ACCESS_KEY_ID"), "access key of the root account")
	secret := flag.String("secret", os.Getenv("ROOT_SECRET_ACCESS_KEY"), "secret key of the root account")
	iam := flag.String("iam-dir", "", "directory of additional accounts (default: none)")
	cert := flag.String("cert", "", "serving certificate (default: plain HTTP)")
	key := flag.String("key", "", "private key of the serving certificate")
	health := flag.String("health", "", "path of the health endpoint (default: none)")
	quiet := flag.Bool("quiet", false, "do not log requests")
	flag.Parse()
	if flag.NArg() != 2 || flag.Arg(0) != "posix" {
		return errors.New("the arguments must end with: posix DIRECTORY")
	}

	backend, err := newBackend(flag.Arg(1))
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return embedgw.RunVersityGW(ctx, backend, &embedgw.Config{
		RootUserAccess: *access, RootUserSecret: *secret,
		Ports: []string{*port}, IAMDir: *iam, CertFile: *cert, KeyFile: *key, HealthPath: *health, Quiet: *quiet,
		MaxConnections: 1000, MaxRequests: 1000, MultipartMaxParts: 10000,
		// In seconds. With the default interval of 0, the server prunes its cache continuously.
		IAMCacheTTL: 120, IAMCachePrune: 3600,
	})
}

func newBackend(dir string) (*posix.Posix, error) {
	opts := posix.PosixOpts{
		CopyObjectThreshold: 5 << 30, SideCarDir: os.Getenv("VGW_META_SIDECAR"), DefaultEtag: os.Getenv("VGW_DEFAULT_ETAG"),
	}
	if opts.SideCarDir == "" {
		return posix.New(dir, meta.XattrMeta{}, opts)
	}
	sidecar, err := meta.NewSideCar(opts.SideCarDir)
	if err != nil {
		return nil, err
	}
	return posix.New(dir, sidecar, opts)
}
