// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/smithy-go"

	"example.io/coredump/test/required"
)

// secret maps the keys of a Secret to their values.
type secret map[string]string

func twoKeys(id string) secret {
	return secret{"AWS_ACCESS_KEY_ID": id, "AWS_SECRET_ACCESS_KEY": "secret of " + id}
}

func sharedKeys(id string) secret {
	return secret{sharedFile: "[default]\naws_access_key_id = " + id + "\naws_secret_access_key = x\n"}
}

// mount replaces the content of the mounted Secret.
func (s secret) mount(t *testing.T) {
	t.Helper()
	dir := os.Getenv(CredentialsDirEnv)
	required.NoError(t, os.RemoveAll(dir))
	required.NoError(t, os.Mkdir(dir, 0o700))
	for key, value := range s {
		writeFile(t, filepath.Join(dir, key), value)
	}
}

// mountedOptions returns the options of a store that accepts the key "old", which is in a Secret.
func mountedOptions(t *testing.T) Options {
	t.Helper()
	var accepted atomic.Value
	accepted.Store("old")
	opts := guarded(t, &accepted, "InvalidAccessKeyId").store.opts
	dir := t.TempDir()
	t.Setenv(CredentialsDirEnv, dir)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(dir, sharedFile))
	twoKeys("old").mount(t)
	return opts
}

func loadCredentials(t *testing.T, opts Options) *reloadingCredentials {
	t.Helper()
	cfg, err := load(t.Context(), opts)
	required.NoError(t, err)
	return cfg.Credentials.(*reloadingCredentials)
}

func (r *reloadingCredentials) expectAfter(t *testing.T, d time.Duration, want string) {
	t.Helper()
	time.Sleep(d)
	if got, err := r.Retrieve(t.Context()); err != nil || got.AccessKeyID != want || got.CanExpire {
		t.Errorf("after %v, Retrieve = %+v, %v, want the key %s, which does not expire", d, got, err, want)
	}
}

func TestChangedSecretIsUsedAfterAMinute(t *testing.T) {
	for name, c := range map[string]struct {
		secret secret
		want   string
	}{
		"two keys":          {twoKeys("new"), "new"},
		"file":              {sharedKeys("new"), "new"},
		"deleted":           {nil, "old"},
		"only an ID":        {secret{"AWS_ACCESS_KEY_ID": "new"}, "old"},
		"only a secret key": {secret{"AWS_SECRET_ACCESS_KEY": "x"}, "old"},
		"file with an ID":   {secret{sharedFile: "[default]\naws_access_key_id = new\n"}, "old"},
	} {
		t.Run(name, func(t *testing.T) {
			opts := mountedOptions(t)
			synctest.Test(t, func(t *testing.T) {
				r := loadCredentials(t, opts)
				r.load = nil // the chain of the SDK must not run
				c.secret.mount(t)
				r.expectAfter(t, time.Minute, "old")
				r.expectAfter(t, time.Second, c.want)
				twoKeys("third").mount(t)
				r.expectAfter(t, time.Minute, c.want)
				r.expectAfter(t, time.Second, "third")
			})
		})
	}
}

func TestChangedSecretOverridesNeitherAProfileNorTheEnvironment(t *testing.T) {
	for _, source := range []string{"profile", "environment"} {
		t.Run(source, func(t *testing.T) {
			opts := mountedOptions(t)
			if source == "profile" {
				opts.Profile = "default"
				sharedKeys(source).mount(t)
			} else {
				t.Setenv("AWS_ACCESS_KEY_ID", source)
				t.Setenv("AWS_SECRET_ACCESS_KEY", "x")
			}
			synctest.Test(t, func(t *testing.T) {
				r := loadCredentials(t, opts)
				twoKeys("new").mount(t)
				r.expectAfter(t, time.Hour, source)
			})
		})
	}
}

// Another request reads the Secret while one with the revoked key is on its way.
func TestRefusalIsRetriedOnlyAfterAChangeOfTheSecret(t *testing.T) {
	opts := mountedOptions(t)
	synctest.Test(t, func(t *testing.T) {
		r := loadCredentials(t, opts)
		for _, id := range []string{"old", "new"} {
			twoKeys(id).mount(t)
			r.expectAfter(t, time.Hour, id)
			if got, want := r.retry(&smithy.GenericAPIError{Code: "InvalidAccessKeyId"}), id == "new"; got != want {
				t.Errorf("with the %s key in the Secret, retry = %t, want %t", id, got, want)
			}
		}
	})
}
