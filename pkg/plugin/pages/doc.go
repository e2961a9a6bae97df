// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package pages renders crashes as HTML pages: the list of crash groups, a crash group, and a crash
// with the stacks of all threads. It only transforms objects of the API, and makes no requests.
//
// A page is a single file with its style sheet and script. It is readable without the script.
// Names, labels and logs come from processes that an attacker may control, so all content passes
// through the functions verbatim and el, which escape it.
//
// The Content Security Policy of the pages blocks all scripts except their own, and all requests to
// other hosts. Server refuses the requests that other sites cause.
//
// "go test -artifacts -outputdir=DIR" writes pages to look at. "E2E_UPDATE=1 make e2e
// E2E=TestPicturesOfPages" draws those in docs/images.
package pages
