// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// noticeDelay is the time after which await prints what it waits for.
const noticeDelay = 15 * time.Second

// await calls check until it returns nil or errWrongBytes, at most for waitTimeout. It then returns
// the last error that the timeout has not caused.
func await(ctx context.Context, check func(context.Context) error) error {
	ctx, cancel := bounded(ctx)
	defer cancel()
	notice := time.Now().Add(noticeDelay)
	err := check(ctx)
	for pause := 100 * time.Millisecond; err != nil && !errors.Is(err, errWrongBytes); pause += pause / 8 {
		if time.Now().After(notice) {
			first, _, _ := strings.Cut(err.Error(), "\n")
			fmt.Println("waiting:", first)
			notice = notice.Add(*waitTimeout)
		}
		if !sleep(ctx, pause) {
			return fmt.Errorf("%w:\n%w", context.Cause(ctx), err)
		}
		if next := check(ctx); next == nil || ctx.Err() == nil {
			err = next
		}
	}
	return err
}

// settle waits after the faults until the node has stored everything, and checks the result.
func (r *round) settle(ctx context.Context) error {
	// The node must capture a crash again. That also ends its pause after failures of the store.
	if err := r.crashOnce(ctx, r.newRandom(), pods[0], ""); err != nil {
		return err
	}
	stored := func(context.Context) error { return checkSpool(spoolDir) }
	if err := await(ctx, stored); err != nil {
		return err
	}
	if err := withSpace(0, func() error { return r.crashOnce(ctx, r.newRandom(), directPod, "") }); err != nil {
		return err
	}
	for _, check := range []func(context.Context) error{stored, r.checkGC, r.checkCounts, r.checkCores} {
		if err := await(ctx, check); err != nil {
			return err
		}
	}
	return r.downloadNew(ctx, await)
}

func (r *round) checkGC(ctx context.Context) error {
	if out, err := r.collect(ctx); err != nil {
		return fmt.Errorf("gc: %w, want it to succeed after the faults:\n%s", err, out)
	}
	return nil
}

func (r *round) checkCounts(ctx context.Context) error {
	crashes, err := r.client.CoredumpV1alpha1().PodCrashes(r.namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	groups, err := r.client.CoredumpV1alpha1().CrashGroups(r.namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	return r.ledger().checkCounts(crashes.Items, groups.Items)
}

func (r *round) checkCores(ctx context.Context) error {
	crashes, err := r.client.CoredumpV1alpha1().PodCrashes(r.namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	dumps, err := r.client.CoredumpV1alpha1().CoreDumps(r.namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	return r.ledger().checkCores(crashes.Items, dumps.Items)
}

// checkExpired checks the round again after gc has removed its dumps.
func (r *round) checkExpired(ctx context.Context) error {
	dumps, err := r.client.CoredumpV1alpha1().CoreDumps(r.namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	if len(dumps.Items) > len(r.containers) {
		return fmt.Errorf("%s has %d dumps after gc, want at most one for each pod", r.namespace, len(dumps.Items))
	}
	return r.checkCounts(ctx)
}
