// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"regexp"
	"slices"
)

// Class is a kind of error from a fixed list, such as "ConnectionRefused". It contains no text of a
// log, so every reader of a record may see it. The empty class means that the kind is unknown.
type Class string

// The rules refer to these classes.
const (
	wrongProcessor       Class = "WrongProcessor"
	missingSetting       Class = "MissingSetting"
	commandNotFound      Class = "CommandNotFound"
	timeout              Class = "Timeout"
	invalidConfiguration Class = "InvalidConfiguration"
)

// classes determines the groups of exits, so a change after a release needs a new rule for groups.
// The first match wins. The texts of the operating system (errno(3)) precede those of programs.
var classes = []struct {
	class   Class
	text    string
	phrases phrases
}{
	{wrongProcessor, "wrong processor", newPhrases(`exec format error, wrong elf class, cpu does not support`)},
	{"MissingModule", "missing module", newPhrases(`shared object file no such, error loading shared library,
		no module named, not|to import|find module|gem|package, not find or load main class, not load such file,
		the module * was not found, not locate * in inc, failed opening required,
		modulenotfounderror|module_not_found|err_module_not_found|classnotfoundexception`)},
	{"AddressInUse", "address in use", newPhrases(`address|connection in use, address|port * already in use,
		eaddrinuse`)},
	{"ReadOnlyFileSystem", "read-only file system", newPhrases(`read-only file system, read-only filesystem, erofs`)},
	{"DiskFull", "disk full", newPhrases(`no space left, disk quota exceeded, disk is full, disk full,
		with error 28`)},
	{"TooManyOpenFiles", "too many open files", newPhrases(`too many open files, emfile`)},
	{"AuthenticationFailed", "authentication failed", newPhrases(`authentication failed,
		denied for user * using password,
		wrongpass|noauth, 401 unauthorized, wrong|invalid|incorrect|bad password|credentials, denied publickey`)},
	{"PermissionDenied", "permission denied", newPhrases(`permission denied, operation not permitted, is forbidden user,
		eacces|eperm|accessdeniedexception`)},
	{"ConnectionRefused", "connection refused", newPhrases(`connection refused, connection to * refused,
		econnrefused|connectionrefusederror`)},
	{"ConnectionLost", "connection lost", newPhrases(`connection reset, econnreset, server closed the connection`)},
	{"HostUnreachable", "host unreachable", newPhrases(`no route to host, network|host is unreachable,
		ehostunreach|enetunreach`)},
	{"NameNotResolved", "name not resolved", newPhrases(`no such host, name or service not known, host not found,
		failure in name resolution, not resolve|translate host, enotfound|eai_again|unknownhostexception`)},
	{"LeaderElectionLost", "leader election lost", newPhrases(`leader election lost, leaderelection lost`)},
	{commandNotFound, "command not found", newPhrases(`command not found, executable file not found`)},
	{"FileNotFound", "file not found", newPhrases(`no such file, file not found, file|directory|path * does not exist,
		enoent|filenotfounderror|nosuchfileexception`)},
	{"InvalidCertificate", "invalid certificate", newPhrases(`x509 certificate, pem data|routines, pkix path,
		verify|invalid|bad|expired|self-signed certificate, certificate verify|verification failed,
		certificate has expired`)},
	{"DatabaseSchema", "database schema", newPhrases(`relation|table|column * does not exist, no such table|column,
		relation|table|column * already exists`)},
	{"WrongUser", "wrong user", newPhrases(`not|never|refusing * run as root, not get uid, must be root,
		must * run as root`)},
	{"InvalidFlag", "invalid flag", newPhrases(`unknown|unrecognized|invalid flag, unknown long|short|shorthand flag,
		flag provided but not, unrecognized arguments`)},
	{missingSetting, "missing setting", newPhrases(`unbound variable, parameter not set, parameter null or not set,
		not resolve placeholder, must be set|specified, please specify|set, you must set|specify,
		arguments are required,
		missing environment|env, missing required environment|env|setting|configuration|config|option|flag,
		environment variable * missing|required, variable|flag * not set`)},
	{timeout, "timeout", newPhrases(`timed out, deadline exceeded, i/o timeout,
		etimedout|timeouterror|timeoutexception`)},
	{invalidConfiguration, "invalid configuration", newPhrases(`unknown|unrecognized|invalid directive,
		invalid|bad|parse|parsing|decode config|configuration, unknown|unrecognized configuration,
		unknown keyword * section, config|configuration error,
		config|configuration file error, error|errors|invalid * in config|configuration, parsing yaml file`)},
	{"DamagedData", "damaged data", newPhrases(`is|are corrupt|corrupted, corrupt|corrupted file|data|database,
		checksum mismatch, disk image is malformed, file is not a database, eof in archive`)},
}

// shapes are the errors that words alone do not show. Each pattern needs one of its words.
var shapes = []struct {
	class   Class
	words   phrases
	pattern *regexp.Regexp
}{
	{missingSetting, newPhrases(`keyerror, not set, is required|missing`), regexp.MustCompile(
		`(KeyError:|key not found:) ['"][A-Z]+_[A-Z_\d]+['"]|[A-Z]_[A-Z\d]+['"]? (is )?(not set|required|missing)`)},
	{commandNotFound, newPhrases(`not found`), regexp.MustCompile(`^\S+: (line )?\d+: (exec: )?\S+: not found$`)},
	{"InvalidFlag", newPhrases(`unknown|unrecognized|invalid|illegal|bad|such option`),
		regexp.MustCompile(`option\W+-`)},
}

// Classes returns all classes.
func Classes() (all []Class) {
	for _, row := range classes {
		all = append(all, row.class)
	}
	return all
}

// Text returns the wording of a class, such as "connection refused". It returns "" for a value that
// is not in the list.
func (c Class) Text() string {
	if i := slices.Index(Classes(), c); i >= 0 {
		return classes[i].text
	}
	return ""
}

// ClassOf returns the class of a message that is known to describe the failure.
func ClassOf(message string) Class {
	message = shorten(message, maxMessage)
	return classOf(message, wordsOf(message))
}

func classOf(text string, words []string) Class {
	var found Class
	for _, row := range classes {
		if row.phrases.in(words) {
			found = row.class
			break
		}
	}
	for _, s := range shapes {
		if !found.precise() && s.words.in(words) && s.pattern.MatchString(text) {
			return s.class
		}
	}
	return found
}

// precise is false for the classes that are often only a symptom or a heading.
func (c Class) precise() bool { return c != "" && c != timeout && c != invalidConfiguration }
