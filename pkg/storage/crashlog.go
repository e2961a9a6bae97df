// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

const (
	// maxLogJSON limits a log as JSON, which needs six bytes for a control character.
	maxLogJSON = 7 * v1alpha1.MaxLogBytes
	// logTimeout limits an attempt to write a log, so that time remains for its record.
	logTimeout = 10 * time.Second
)

// storedLog is the content of a log, as JSON with gzip. The array limits the memory for a forged
// object.
type storedLog struct {
	Text                   string    `json:"text"`
	Lines                  [3]string `json:"lines"`
	MillisecondsBeforeExit int64     `json:"millisecondsBeforeExit"`
}

// EncodeLog returns a log as it is stored. Bytes that are not UTF-8 become U+FFFD.
func EncodeLog(log *v1alpha1.PodCrashLog) ([]byte, error) {
	stored := storedLog{Text: log.Text, MillisecondsBeforeExit: log.MillisecondsBeforeExit}
	copy(stored.Lines[:], log.Lines)
	var data bytes.Buffer
	w := gzip.NewWriter(&data)
	err := errors.Join(json.NewEncoder(w).Encode(stored), w.Close())
	return data.Bytes(), err
}

// decodeLog is the inverse of EncodeLog. It returns nil for other data. It returns no error,
// because that could quote the log.
func decodeLog(data []byte) *v1alpha1.PodCrashLog {
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err == nil {
		data, err = io.ReadAll(io.LimitReader(r, maxLogJSON))
	}
	var stored storedLog
	if err != nil || json.Unmarshal(data, &stored) != nil {
		return nil
	}
	log := &v1alpha1.PodCrashLog{Text: stored.Text, MillisecondsBeforeExit: stored.MillisecondsBeforeExit}
	for _, line := range stored.Lines {
		if line != "" {
			log.Lines = append(log.Lines, line)
		}
	}
	return log
}

// PutWithLog is like Put for an exit with a result of EncodeLog. It writes the log first, and sets
// crash.Status.Log to LogStored only if the store has confirmed it. If the store works, but does
// not accept the log, the record is stored with LogRefused. gc removes a log without a record.
func (c *Crashes) PutWithLog(ctx context.Context, k CrashKey, crash *v1alpha1.PodCrash, log []byte) error {
	if err := checkCrash(k, crash); err != nil {
		return err
	}
	err := c.putLog(ctx, k, log)
	if err != nil && !errors.Is(err, ErrDenied) {
		// An outage must not cost the log, so only a failure after a response of the store counts.
		if _, down := c.bucket.Stat(ctx, k.Record()); errors.Is(down, ErrUnavailable) || ctx.Err() != nil {
			return err
		}
		err = c.putLog(ctx, k, log)
	}
	if err == nil {
		crash.Status.Log = v1alpha1.LogStored
		return c.Put(ctx, k, crash)
	}
	crash.Status.Log = v1alpha1.LogRefused
	if err := c.Put(ctx, k, crash); err != nil {
		return err
	}
	klog.FromContext(ctx).Error(err, "[coredump] Failed to store the log of a container; its crash is recorded without it",
		"namespace", k.Namespace, "pod", crash.Spec.PodName, "container", crash.Spec.ContainerName)
	return nil
}

// putLog replaces the log of an earlier attempt, so that gc sees a new object.
func (c *Crashes) putLog(ctx context.Context, k CrashKey, log []byte) error {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	opts := PutOptions{MaxSize: int64(len(log)), ContentType: "application/gzip"}
	_, err := c.bucket.Put(ctx, k.Log(), bytes.NewReader(log), opts)
	return err
}

// Log reads the log of a listed crash. It returns ErrNotFound if there is no such object.
func (c *Crashes) Log(ctx context.Context, crash *v1alpha1.PodCrash) (*v1alpha1.PodCrashLog, error) {
	name, err := ParseName(crash.Namespace, crash.Name)
	if err != nil {
		return nil, err
	}
	key := CrashKey{Namespace: name.Namespace, Owner: crash.Spec.NamespaceUID, ID: name.ID, PodHash: HashPod(name.Pod)}.Log()
	data, err := ReadObject(ctx, c.bucket, key, "", maxLogJSON)
	if err != nil {
		return nil, c.confirmDeleted(ctx, key, err)
	}
	log := decodeLog(data)
	if log == nil {
		return nil, &Error{Op: "read", Key: key, Kind: ErrCorrupt}
	}
	log.TypeMeta = typeMeta("PodCrashLog")
	log.ObjectMeta = metav1.ObjectMeta{Namespace: crash.Namespace, Name: crash.Name}
	return log, nil
}
