// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
)

// CrashesPrefix is the prefix of the crash records of all namespaces.
const CrashesPrefix = crashesDir + "/"

// crashesDir contains the records of crashes. It is not the name of a namespace, so lists of dumps
// do not contain it.
const crashesDir = "_crashes"

// LogsPrefix is the prefix of the logs of exits. They are apart from the records, so that lists of
// crashes do not grow. It sorts right after CrashesPrefix, so that gc can skip both together.
const LogsPrefix = "_crashlogs/"

const (
	coreRecordSuffix = ".core.json"
	// logSuffix is not .json, because the policies of the stores let nodes and gc read those.
	logSuffix = ".log.gz"
)

// CrashKey identifies the record of a crash. Crashes with and without a core have a record, which a
// node writes seconds after the crash, and which never changes:
//
//	_crashes/<namespace>/<namespace UID>/<id>.<pod>.json       a v1alpha1.PodCrash
//	_crashes/<namespace>/<namespace UID>/<id>.<pod>.core.json  the core record: the same, with what became of the core
//	_crashlogs/<namespace>/<namespace UID>/<id>.<pod>.log.gz   the log of an exit; see Crashes.PutWithLog
//	_unknown/_crashes/<node>/<id>.json, <id>.core.json         the pod is unknown, or only root may see its memory
//
// The core record exists only if the state of the core is Pending in the first one. It outlives the
// dump. The ID begins with the time, and is that of the dump if there is one.
type CrashKey struct {
	// Namespace is UnknownNamespace if users must not see the crash.
	Namespace string
	// Owner is the UID of the namespace, or the name of the node if Namespace is UnknownNamespace.
	Owner string
	ID    string
	// PodHash is the HashPod of the pod. It is empty if Namespace is UnknownNamespace.
	PodHash string
}

// HashPod returns 8 hex digits for the name of a pod. Keys contain it, so that the crashes of a pod
// can be found without reading those of others. The name itself would be too long.
func HashPod(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:4])
}

// Dir returns the prefix of the crashes of the namespace or node. It ends with "/".
func (k CrashKey) Dir() string {
	if k.Namespace == UnknownNamespace {
		return UnknownNamespace + "/" + crashesDir + "/" + k.Owner + "/"
	}
	return crashesDir + "/" + k.Namespace + "/" + k.Owner + "/"
}

// Record returns the key of the record.
func (k CrashKey) Record() string { return k.Dir() + k.name() + recordSuffix }

// CoreRecord returns the key of the core record.
func (k CrashKey) CoreRecord() string { return k.Dir() + k.name() + coreRecordSuffix }

// LogDir is like Dir for logs. Unidentified crashes have none.
func (k CrashKey) LogDir() string { return LogsPrefix + k.Namespace + "/" + k.Owner + "/" }

// Log returns the key of the log.
func (k CrashKey) Log() string { return k.LogDir() + k.name() + logSuffix }

func (k CrashKey) name() string {
	if k.Namespace == UnknownNamespace {
		return k.ID
	}
	return k.ID + "." + k.PodHash
}

// Validate returns ErrInvalid if a component is invalid.
func (k CrashKey) Validate() error {
	unknown := k.Namespace == UnknownNamespace
	switch {
	case !unknown && !ValidNamespace(k.Namespace):
		return fmt.Errorf("%w namespace %.80q", ErrInvalid, k.Namespace)
	case !unknown && !ValidUID(k.Owner):
		return fmt.Errorf("%w namespace UID %.80q: must have 1 to 64 letters, digits and dashes", ErrInvalid, k.Owner)
	case unknown && !ValidPod(k.Owner):
		return fmt.Errorf("%w node %.80q: must be a DNS subdomain of at most 253 characters", ErrInvalid, k.Owner)
	case !validID(k.ID):
		return fmt.Errorf("%w id %.80q: must be <yyyymmdd>t<hhmmss>z-<10 hex digits>", ErrInvalid, k.ID)
	case unknown && k.PodHash != "":
		return fmt.Errorf("%w hash of a pod %.80q: must be empty for an unidentified crash", ErrInvalid, k.PodHash)
	case !unknown && !validPodHash(k.PodHash):
		return fmt.Errorf("%w hash of a pod %.80q: must be 8 hex digits", ErrInvalid, k.PodHash)
	}
	return nil
}

func validPodHash(s string) bool {
	return len(s) == 8 && strings.Trim(s, "0123456789abcdef") == ""
}

// ParseCrashKey parses a key of the bucket. core is true for the core record. It returns false for
// the keys of other objects.
func ParseCrashKey(s string) (k CrashKey, core, ok bool) {
	parts := strings.Split(s, "/")
	if len(parts) != 4 {
		return CrashKey{}, false, false
	}
	switch {
	case parts[0] == crashesDir && parts[1] != UnknownNamespace:
		k.Namespace = parts[1]
	case parts[0] == UnknownNamespace && parts[1] == crashesDir:
		k.Namespace = UnknownNamespace
	default:
		return CrashKey{}, false, false
	}
	k.Owner = parts[2]
	name, core := strings.CutSuffix(parts[3], coreRecordSuffix)
	if !core {
		if name, ok = strings.CutSuffix(name, recordSuffix); !ok {
			return CrashKey{}, false, false
		}
	}
	k.ID, k.PodHash, _ = strings.Cut(name, ".")
	if err := k.Validate(); err != nil || k.name() != name {
		return CrashKey{}, false, false
	}
	return k, core, true
}

// ParseLogKey is the inverse of CrashKey.Log. It returns false for the keys of other objects.
func ParseLogKey(s string) (CrashKey, bool) {
	name := strings.TrimSuffix(strings.TrimPrefix(s, LogsPrefix), logSuffix)
	k, _, ok := ParseCrashKey(CrashesPrefix + name + recordSuffix)
	return k, ok && k.Log() == s
}

// ParseRecordKey parses the key of the record of a dump or a crash. The result has no pod and no
// container if the key does not contain them. A crash and its dump have the same ID.
func ParseRecordKey(s string) (Key, bool) {
	if c, _, ok := ParseCrashKey(s); ok {
		return Key{Namespace: c.Namespace, ID: c.ID}, true
	}
	k, ok := ParseKey(s)
	return k, ok && strings.HasSuffix(s, recordSuffix)
}
