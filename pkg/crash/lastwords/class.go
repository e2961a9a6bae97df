// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"regexp"
	"slices"
	"time"

	"example.io/coredump/pkg/stacktrace/logline"
)

// Class is a kind of error from a fixed list, such as "ConnectionRefused". It contains no text of a
// log, so every reader of a record may see it. The empty class means that the kind is unknown.
type Class string

// The rules refer to these classes.
const (
	wrongProcessor       Class = "WrongProcessor"
	missingSetting       Class = "MissingSetting"
	missingModule        Class = "MissingModule"
	authenticationFailed Class = "AuthenticationFailed"
	invalidFlag          Class = "InvalidFlag"
	commandNotFound      Class = "CommandNotFound"
	permissionDenied     Class = "PermissionDenied"
	timeout              Class = "Timeout"
	invalidConfiguration Class = "InvalidConfiguration"
)

// classes determines the groups of exits, so a change after a release needs a new rule for groups.
// The first match wins. The texts of the operating system (errno(3)) precede those of programs.
var classes = []struct {
	class   Class
	text    string
	phrases logline.Phrases
}{
	{wrongProcessor, "wrong processor", logline.NewPhrases(`exec format error, wrong elf class, cpu does not support`)},
	{missingModule, "missing module", logline.NewPhrases(`shared object file no such, error loading shared library,
		no module named, not|to import|find module|gem|package, not find or load main class, not load such file,
		the module * was not found, not locate * in inc, failed opening required,
		modulenotfounderror|module_not_found|err_module_not_found|classnotfoundexception`)},
	{"AddressInUse", "address in use", logline.NewPhrases(`address|connection in use, address|port * already in use,
		eaddrinuse`)},
	{"ReadOnlyFileSystem", "read-only file system", logline.NewPhrases(`read-only file system, read-only filesystem, erofs`)},
	{"DiskFull", "disk full", logline.NewPhrases(`no space left, disk quota exceeded, disk is full, disk full,
		with error 28`)},
	{"TooManyOpenFiles", "too many open files", logline.NewPhrases(`too many open files, emfile`)},
	{authenticationFailed, "authentication failed", logline.NewPhrases(`authentication failed,
		denied for user * using password,
		wrongpass|noauth, 401 unauthorized, wrong|invalid|incorrect|bad password|credentials, denied publickey`)},
	{permissionDenied, "permission denied", logline.NewPhrases(`permission denied, operation not permitted, is forbidden user,
		eacces|eperm|accessdeniedexception`)},
	{"ConnectionRefused", "connection refused", logline.NewPhrases(`connection refused, connection to * refused,
		econnrefused|connectionrefusederror`)},
	{"ConnectionLost", "connection lost", logline.NewPhrases(`connection reset, econnreset, server closed the connection`)},
	{"HostUnreachable", "host unreachable", logline.NewPhrases(`no route to host, network|host is unreachable,
		ehostunreach|enetunreach`)},
	{"NameNotResolved", "name not resolved", logline.NewPhrases(`no such host, name or service not known, host not found,
		failure in name resolution, not resolve|translate host, enotfound|eai_again|unknownhostexception`)},
	{"LeaderElectionLost", "leader election lost", logline.NewPhrases(`leader election lost, leaderelection lost`)},
	{commandNotFound, "command not found", logline.NewPhrases(`command not found, executable file not found`)},
	{"FileNotFound", "file not found", logline.NewPhrases(`no such file, file not found, file|directory|path * does not exist,
		enoent|filenotfounderror|nosuchfileexception`)},
	{"InvalidCertificate", "invalid certificate", logline.NewPhrases(`x509 certificate, pem data|routines, pkix path,
		verify|invalid|bad|expired|self-signed certificate, certificate verify|verification failed,
		certificate has expired`)},
	{"DatabaseSchema", "database schema", logline.NewPhrases(`relation|table|column * does not exist, no such table|column,
		relation|table|column * already exists`)},
	{"WrongUser", "wrong user", logline.NewPhrases(`not|never|refusing * run as root, not get uid, must be root,
		must * run as root`)},
	{invalidFlag, "invalid flag", logline.NewPhrases(`unknown|unrecognized|invalid flag, unknown long|short|shorthand flag,
		flag provided but not, unrecognized arguments`)},
	{missingSetting, "missing setting", logline.NewPhrases(`unbound variable, parameter not set, parameter null or not set,
		not resolve placeholder, must be set|specified, please specify|set, you must set|specify,
		arguments are required,
		missing environment|env, missing required environment|env|setting|configuration|config|option|flag,
		environment variable * missing|required, variable|flag * not set`)},
	{timeout, "timeout", logline.NewPhrases(`timed out, deadline exceeded, i/o timeout,
		etimedout|timeouterror|timeoutexception`)},
	{invalidConfiguration, "invalid configuration", logline.NewPhrases(`unknown|unrecognized|invalid directive,
		invalid|bad|parse|parsing|decode config|configuration, unknown|unrecognized configuration,
		unknown keyword * section, config|configuration error,
		config|configuration file error, error|errors|invalid * in config|configuration, parsing yaml file`)},
	{"DamagedData", "damaged data", logline.NewPhrases(`is|are corrupt|corrupted, corrupt|corrupted file|data|database,
		checksum mismatch, disk image is malformed, file is not a database, eof in archive`)},
}

// shapes are the errors that words alone do not show. Each pattern needs one of its words.
var shapes = []struct {
	class   Class
	words   logline.Phrases
	pattern *regexp.Regexp
}{
	{missingSetting, logline.NewPhrases(`keyerror, not set, is required|missing`), regexp.MustCompile(
		`(KeyError:|key not found:) ['"][A-Z]+_[A-Z_\d]+['"]|[A-Z]_[A-Z\d]+['"]? (is )?(not set|required|missing)`)},
	{commandNotFound, logline.NewPhrases(`not found`), regexp.MustCompile(`^(\S+: (line )?\d+|\S*sh): (exec: )?(line \d+: )?\S+: not found$`)},
	{invalidFlag, logline.NewPhrases(`unknown|unrecognized|invalid|illegal|bad|such option`),
		regexp.MustCompile(`option\W+-`)},
}

// allClasses returns all classes.
func allClasses() (all []Class) {
	for _, row := range classes {
		all = append(all, row.class)
	}
	return all
}

// Text returns the wording of a class, such as "connection refused". It returns "" for a value that
// is not in the list.
func (c Class) Text() string {
	if i := slices.Index(allClasses(), c); i >= 0 {
		return classes[i].text
	}
	return ""
}

// rejected matches EPERM from connect(2). Cilium returns it for a Service without endpoints.
var rejected = regexp.MustCompile(`(?i)(?:^| )connect(?:ion|ing)?[ :(].*(?:operation not permitted|\beperm\b)`)

// ClassText is like Class.Text, with another wording if the usual one misdescribes the best line.
// The class stays, because it determines the group.
func (w Words) ClassText(c Class) string {
	if c == permissionDenied && len(w.Lines) > 0 && rejected.MatchString(logline.FirstLine(w.Lines[0])) {
		return "connection rejected"
	}
	return c.Text()
}

// ClassOf returns the class of a message that is known to describe the failure.
func ClassOf(message string) Class {
	return classOf(logline.Plain(logline.Shorten(message, logline.MaxMessage)))
}

// ClassOfLine returns the class of one of Lines. Further lines of its message do not count.
func (w Words) ClassOfLine(i int) Class { return ClassOf(logline.FirstLine(w.Lines[i])) }

func classOf(m *logline.Message) Class {
	var found Class
	for _, row := range classes {
		if row.phrases.In(m.Words()) {
			found = row.class
			break
		}
	}
	for _, s := range shapes {
		if !found.precise() && s.words.In(m.Words()) && s.pattern.MatchString(m.Text) {
			return s.class
		}
	}
	return found
}

// precise is false for the classes that are often only a symptom or a heading.
func (c Class) precise() bool { return c != "" && c != timeout && c != invalidConfiguration }

// IsSetup reports whether the class blames the image or the settings of a container. Unlike a
// refused connection or a missing file, such an error rarely follows from another process's crash.
func (c Class) IsSetup() bool {
	return c == missingSetting || c == authenticationFailed || c == invalidFlag || c == missingModule
}

// SetupError returns the time of the last message with the class of an exit. It returns zero unless
// the exit has failed, and IsSetup is true for the class.
func SetupError(log []byte, class Class, code int32, end time.Time) time.Time {
	if code != 0 && class.IsSetup() {
		for _, m := range slices.Backward(logline.Messages(linesBefore(log, Window, end))) {
			if classOf(m) == class {
				return m.Time
			}
		}
	}
	return time.Time{}
}
