// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build go1.27

package main

func init() {
	waiters = append(waiters, func() { new(list[[]int]).each(map[string][2]int{}) })
}

type list[T any] struct{}

//go:noinline
func (*list[T]) each[U any](U) {
	func() { receive() }()
}
