// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package pkg contains the code of all programs. Only apis and generated are meant for other
// projects.
//
// To follow a dump from the node to its removal, read only these packages:
//
//	node/dumpdir -> node/publish/upload -> storage -> registry/download -> retention
//
// The analysis of crashes enters that path in decide.Handler.OfferFile, and in the method describe
// of upload.Core. Package storage itself does not import crash; only some packages below it do.
//
// Each program has one folder. These folders do not import each other; like the programs, they
// share the bucket. They use the layers below them, and each layer those below it:
//
//	node      registry      retention      plugin     nodehandler and corepipe, apiserver, gc, kubectl
//	  └──────────┴──────┬──────┴─────────────┘
//	                 storage                          what is in the bucket
//	                  crash                           what happened
//	                stacktrace                        which functions ran
//	                 corefile                         what the kernel wrote
//	                   apis                           the types of the API
//	                   util                           small packages that know nothing about crashes
//
// Package apiserver starts the resources of registry, and generated contains the clients of the
// API. hack/imports/rules.go checks the imports.
//
// For the servers and gc, cmd reads the flags and connects these packages. For the plugin, it also
// has the logic and the output of each command. Package storage does not depend on its drivers, and
// the packages of corepipe do not import Kubernetes. Parsers and policies have no side effects, so
// that tests can run them with random input.
package pkg
