// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import "slices"

// rule forbids imports. It does not apply to tests.
type rule struct {
	// packages are the packages to which the rule applies, relative to the module. "x/..." matches
	// x and all packages below it.
	packages []string
	// except are the packages among them to which the rule does not apply.
	except []string
	// forbidden are the import paths that the packages must not depend on. Packages of this module
	// have the form "./pkg/x".
	forbidden []string
	// directly limits the rule to imports of the packages themselves. Otherwise it also applies to
	// indirect dependencies.
	directly bool
	// allowed are exceptions from forbidden.
	allowed []string
	// because is the reason. It is part of the error message.
	because string
}

// clientLibraries contains the client libraries of the stores by the package of the driver. Only
// this package imports them; others use storage.Bucket.
var clientLibraries = map[string][]string{
	"pkg/storage/drivers/azblob/...": {"github.com/Azure/azure-sdk-for-go/..."},
	"pkg/storage/drivers/gcs/...":    {"google.golang.org/api/...", "cloud.google.com/go/..."},
	"pkg/storage/drivers/s3/...":     {"github.com/aws/..."},
}

// withSDKs returns the patterns and those of the client libraries of all stores.
func withSDKs(patterns ...string) []string {
	for _, libraries := range clientLibraries {
		patterns = append(patterns, libraries...)
	}
	return patterns
}

// driverRules returns the rules for clientLibraries.
func driverRules() (all []rule) {
	for driver, libraries := range clientLibraries {
		all = append(all, rule{
			packages:  []string{"..."},
			except:    []string{driver, "hack/...", "test/..."},
			forbidden: libraries,
			directly:  true,
			because:   "only the driver " + driver + " uses it; other packages use storage.Bucket",
		})
	}
	return all
}

// layers are the folders of pkg that all programs share. Each may import those before it.
var layers = []string{"util", "apis", "corefile", "stacktrace", "crash", "storage"}

// programs are the folders of pkg that belong to one program. They may import all layers.
var programs = []string{"node", "registry", "retention", "plugin"}

// testHelpers are the packages below pkg that only tests import, and that need test/.
var testHelpers = []string{"pkg/stacktrace/stacktest", "pkg/stacktrace/language/languagetest", "pkg/storage/storagetest"}

// folderRules returns the rules for the picture in pkg/doc.go.
func folderRules() (all []rule) {
	for i, folder := range slices.Concat(layers, programs) {
		allowed := []string{"./pkg/" + folder + "/...", "./pkg/generated/..."}
		for _, layer := range layers[:min(i, len(layers))] {
			allowed = append(allowed, "./pkg/"+layer+"/...")
		}
		all = append(all, rule{
			packages:  []string{"pkg/" + folder + "/..."},
			except:    testHelpers,
			forbidden: []string{"./pkg/..."},
			allowed:   allowed,
			because:   "a folder of pkg imports only the layers below it; see pkg/doc.go",
		})
	}
	return all
}

// commandHelpers contains the commands of the plugin that use another one, and that command.
var commandHelpers = map[string]string{
	"pkg/plugin/commands/compare":  "./pkg/plugin/commands/debug",
	"pkg/plugin/commands/snapshot": "./pkg/plugin/commands/info",
}

// commandRules returns the rules that let only the root command import the commands of the plugin.
func commandRules() []rule {
	general := rule{
		packages:  []string{"..."},
		except:    []string{"cmd/kubectl-coredump", "pkg/plugin/commands"},
		forbidden: []string{"./pkg/plugin/commands/..."},
		because:   "a command is not a library; move what others need to a package in pkg/plugin",
	}
	var all []rule
	for command, helper := range commandHelpers {
		general.except = append(general.except, command)
		all = append(all, rule{
			packages:  []string{command},
			forbidden: general.forbidden,
			allowed:   []string{helper},
			because:   general.because,
		})
	}
	return append(all, general)
}

// kubernetes matches all libraries of Kubernetes.
var kubernetes = []string{"k8s.io/...", "sigs.k8s.io/..."}

// standalone matches Kubernetes, the client libraries of the stores and this project.
var standalone = withSDKs(append([]string{"./..."}, kubernetes...)...)

// rules are explained in pkg/doc.go.
var rules = slices.Concat(driverRules(), folderRules(), commandRules(), []rule{
	{
		packages:  []string{"pkg/...", "cmd/kubectl-coredump"},
		except:    []string{"pkg/storage/drivers/...", "pkg/storage/storagetest"},
		forbidden: withSDKs("./pkg/storage/drivers/..."),
		because:   "these packages work with any store, which they receive from cmd or reach through the API",
	},
	{
		packages: []string{"pkg/node/dumpdir", "pkg/node/upload", "pkg/storage", "pkg/registry/download"},
		forbidden: []string{
			"./pkg/crash/...", "./pkg/stacktrace/...",
			"./pkg/node/pod/exits", "./pkg/node/pod/memoryusage", "./pkg/node/pod/podcontext",
		},
		allowed: []string{"./pkg/crash/eventtext", "./pkg/crash/optout"},
		because: "the way of a dump must be readable without the analysis of crashes; see pkg/doc.go",
	},
	{
		packages:  []string{"pkg/storage"},
		forbidden: []string{"./pkg/corefile/...", "./pkg/crash/..."},
		because:   "the store keeps dumps without knowing their content",
	},
	{
		packages:  []string{"..."},
		except:    []string{"cmd/nodehandler/app"},
		forbidden: []string{"./pkg/node/pipeline"},
		directly:  true,
		because:   "the pipeline uses the other parts of the node, and only the node handler connects them",
	},
	{
		packages: []string{
			"cmd/nodehandler/...", "cmd/gc/...", "cmd/kubectl-coredump", "pkg/plugin/commands/...", "pkg/storage/...",
		},
		forbidden: []string{"k8s.io/apiserver/..."},
		because:   "the API server library is large, and these programs do not serve an API",
	},
	{
		packages:  []string{"pkg/crash/...", "pkg/storage/contextarchive/...", "pkg/retention", "pkg/plugin/explain", "pkg/plugin/pages"},
		forbidden: []string{"k8s.io/apiserver/...", "k8s.io/client-go/..."},
		because:   "these packages only transform data, so that they can be tested without a cluster",
	},
	{
		packages:  []string{"pkg/plugin/commands/info", "pkg/plugin/commands/gate", "pkg/plugin/commands/notify", "pkg/plugin/facts"},
		forbidden: []string{"./pkg/plugin/pages"},
		because:   "package explain chooses the content for all formats, and package pages only prints it as HTML",
	},
	{
		packages:  []string{"pkg/node/pod/admission/..."},
		forbidden: []string{"k8s.io/api/...", "k8s.io/apimachinery/...", "k8s.io/apiserver/...", "k8s.io/client-go/..."},
		because:   "security decisions must be easy to review",
	},
	{
		packages:  []string{"cmd/corepipe/...", "pkg/node/capture/...", "pkg/node/spool", "pkg/node/linux/...", "pkg/corefile/..."},
		forbidden: withSDKs(kubernetes...),
		because:   "corepipe runs for every crash, so it must start in milliseconds and not depend on other machines",
	},
	{
		packages:  []string{"pkg/node/linux/cgroup", "pkg/node/linux/corename"},
		forbidden: standalone,
		allowed:   []string{"./pkg/node/linux/cgroup", "./pkg/node/linux/corename"},
		because:   "corepipe contains these packages, which only parse text",
	},
	{
		packages:  []string{"pkg/stacktrace/...", "cmd/corestack", "pkg/plugin/gdbremote", "pkg/plugin/variables"},
		except:    testHelpers,
		forbidden: standalone,
		allowed: []string{
			"./pkg/stacktrace/...", "./pkg/corefile/...", "./pkg/util/debugid", "./pkg/util/safetext", "./pkg/util/version",
			"./cmd/corestack", "./pkg/plugin/gdbremote", "./pkg/plugin/variables",
		},
		because: "these packages read data of attackers, and their code must be easy to review",
	},
	{
		packages:  []string{"pkg/registry/download/tarball/...", "pkg/registry/download/httprange", "pkg/storage/seekable/...", "pkg/plugin/fetch"},
		forbidden: standalone,
		allowed: []string{
			"./pkg/registry/download/tarball/...", "./pkg/registry/download/httprange", "./pkg/storage/seekable/...", "./pkg/plugin/fetch",
			"./pkg/util/...",
		},
		because: "general formats and protocols do not depend on this project",
	},
	{
		packages:  []string{"pkg/apis/..."},
		forbidden: []string{"./..."},
		allowed:   []string{"./pkg/apis/..."},
		because:   "other projects import the API types, and must not need more packages",
	},
	{
		packages:  []string{"cmd/kubectl-coredump", "pkg/plugin/commands/..."},
		forbidden: []string{"html/template"},
		because:   "its reflection keeps the linker from removing unused methods, which makes the plugin 60 % larger",
	},
	{
		packages:  []string{"cmd/...", "pkg/..."},
		except:    testHelpers,
		forbidden: []string{"./test/...", "./hack/..."},
		because:   "released programs must not contain test code",
	},
	{
		packages:  []string{"pkg/..."},
		forbidden: []string{"./cmd/..."},
		because:   "cmd connects the packages, so they must not depend on it",
	},
})
