// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storagetest

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Azurite is a running emulator of Azure Blob Storage with TLS. It keeps its data in memory.
type Azurite struct {
	*Server
	// Account is the name of a storage account, and Key its access key.
	Account, Key string
	// CAFile is the path of the certificate to trust.
	CAFile string
}

// StartAzurite starts Azurite. COREDUMP_AZURITE is the path of the program, which
// hack/build-tools.sh installs. If it is not set, the test is skipped, or fails with CI=true.
func StartAzurite(t testing.TB) *Azurite {
	t.Helper()
	file := program(t, "COREDUMP_AZURITE", "azurite", "node_modules/.bin/azurite-blob")
	dir := t.TempDir()
	// The SDK takes the name of the account from the host name for delegated signatures.
	a := &Azurite{Account: "127", Key: "a2V5", CAFile: filepath.Join(dir, "cert.pem")}
	key := filepath.Join(dir, "key.pem")
	certificate(t, a.CAFile, key)
	a.Server = startServer(t, "https", func(addr string) *exec.Cmd {
		_, port, _ := net.SplitHostPort(addr)
		cmd := exec.Command(file, "--blobPort", port, "--cert", a.CAFile, "--key", key, "--oauth", "basic",
			"--inMemoryPersistence", "--disableTelemetry", "--silent")
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "AZURITE_ACCOUNTS="+a.Account+":"+a.Key)
		return cmd
	})
	return a
}

// URL returns the URL of the Blob service of the account.
func (a *Azurite) URL() string { return a.Endpoint + "/" + a.Account }
