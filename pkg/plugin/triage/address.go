// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"cmp"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"example.io/coredump/pkg/crash/lastwords"
)

// address is what a line of a log says about the peer of a connection.
type address struct {
	// names and ips are the hosts in the line. Often a name is followed by its IP address.
	names []string
	ips   []netip.Addr
	port  int32 // 0 if the line has none, or several
	// unresolved is true if the line says that the lookup of a name has failed.
	unresolved bool
	// logged is the time of the line.
	logged time.Time
	// mentions are the possible peers if the wording of the error shows none.
	mentions []mention
}

const (
	// maxLine is the number of bytes of a line that are searched.
	maxLine = 2000

	hostPattern = `([a-z0-9](?:[a-z0-9.-]*[a-z0-9])?)`
	portPattern = `(?::|["')]*,? (?:on )?port[ =]|\(port )(\d{1,5})\b`
	noName      = `not resolve|n't resolve|not translate host|no such host|host not found|\benotfound\b|\beai_again\b|` +
		`unknownhost|unknown (?:\w+ )?server host|service not known|name resolution|bad address '|nxdomain`
)

var (
	// lookup matches the name in an error of Go's resolver, with or without the address of the name
	// server. Programs also use the word for other things, as in "failed to lookup user".
	lookup = regexp.MustCompile(`\bdial \w+: lookup ` + hostPattern + `\b|\blookup (?:_[\w-]+\.)*` + hostPattern +
		`\.?(?: on (?:\S+:53(?:53)?)?: |: i/o timeout|: [a-z ]*(?:server misbehaving|` + noName + `))`)
	unresolved   = regexp.MustCompile(noName + `|` + lookup.String())
	networkError = regexp.MustCompile(noName + `|connection (?:to \S+ )?refused|\beconnrefused\b|\betimedout\b|timed out|` +
		`(?:i/o|connect|connection) ?timeout|timeout expired|deadline exceeded|(?:failed to|not|n't|unable to) connect|` +
		`no route to host|unreachable|\behostunreach\b`)

	// notPeers matches credentials, the resolver, the local end of a connection, links to manuals,
	// and the fields in which servers describe a request that they have received.
	notPeers = regexp.MustCompile(`[^\s/@"']*@|\S*(?:\.\d+|\]):53\b|[\d.]+:\d+->|\[[\da-f:]+\]:\d+->|` +
		`\b(?:see|visit|read|error at|information|details|help|docs?)\b(?: at|:)* https?://\S+|` +
		`\b(?:client|remote|referr?er|origin|listen)\w*"?[:=] ?\S+|", host: "\S+`)
	// urlPath matches the path and the query of a URL, which can contain another URL.
	urlPath   = regexp.MustCompile(`(://[^\s/?"']+|\s)[/?][^\s"']*[=/]\w+://[^\s"']*`)
	ipv6      = regexp.MustCompile(`::ffff:[\d.]{7,15}|[\da-f]*:[\da-f]*:[\da-f:]*[\da-f]`)
	ipPattern = regexp.MustCompile(`(?:^|[^\w.-])(\d{1,3}(?:\.\d{1,3}){3})(?:` + portPattern + `)|` +
		`(?:\[([\da-f:.]+)\]|[ ("'=/](` + ipv6.String() + `))` + portPattern + `|` +
		`://\[([\da-f:.]+)\](?:[^:]|$)|server on '(` + ipv6.String() + `)'`)
	// A word is a host only after certain words, because "cache:57" is also a place in a program.
	// After most, it also needs a port, because "cannot connect to postgres" names no host.
	withPort = regexp.MustCompile(`(?:\b(?:to|at|tcp[46]?|reach|for|connect|connecting|econnrefused|etimedout|address|addr|host|server|endpoint)` +
		`"?[:=]? ?["'(]?)\b` + hostPattern + portPattern)
	withoutPort = regexp.MustCompile(`(?:://|server at "|host name "|upstream "|resolve host:? |resolve '|` +
		`enotfound |eai_again |hostexception: |server (?:on|host) '|bad address '|can't find )` +
		hostPattern + `(?:` + portPattern + `|[^\w-]|$)`)
	awaited = regexp.MustCompile(`waiting (?:for|on) (?:service )?["']?` + hostPattern + `(?:` + portPattern + `|[^\w-]|$)`)

	// networkClasses are the classes of errors that do not show that the peer has answered.
	networkClasses = []lastwords.Class{"", "ConnectionRefused", "HostUnreachable", "NameNotResolved", "Timeout"}
)

// isNetworkError reports whether a line says that a peer cannot be reached. A wrong password is no
// such error, although its message often begins with "failed to connect".
func isNetworkError(line string) bool {
	line = line[:min(len(line), maxLine)]
	return networkError.MatchString(strings.ToLower(line)) && slices.Contains(networkClasses, lastwords.ClassOf(line))
}

// isUnresolved reports whether a line says that the lookup of a name has failed.
func isUnresolved(line string) bool {
	return unresolved.MatchString(strings.ToLower(line[:min(len(line), maxLine)]))
}

// parseAddress returns the address in a network error. If waits is true, the line is from an init
// container, and can also say what that waits for.
func parseAddress(line string, waits bool) (a address) {
	a.unresolved = isUnresolved(line)
	line = onlyPeers(line)
	var ports []int32
	add := func(host, port string) {
		if ip, err := netip.ParseAddr(host); err == nil {
			a.ips = appendNew(a.ips, ip.Unmap())
		} else if len(host) <= 253 && strings.Trim(host, "0123456789.-") != "" && !strings.Contains(host, ":") {
			a.names = appendNew(a.names, host)
		} else {
			return
		}
		if n, err := strconv.ParseUint(port, 10, 16); err == nil && n > 0 {
			ports = appendNew(ports, int32(n))
		}
	}
	patterns := []*regexp.Regexp{ipPattern, withoutPort, lookup, withPort}
	if waits {
		patterns = append(patterns, awaited)
	}
	for _, pattern := range patterns {
		for _, m := range pattern.FindAllStringSubmatch(line, -1) {
			found := append(filter(m[1:], func(s string) bool { return s != "" }), "")
			if !sourceFile.MatchString(found[0]) {
				add(found[0], found[1])
			}
		}
		line = ipv6.ReplaceAllString(line, "-") // later patterns would find a name and a port in fd00:10::7
	}
	if len(ports) == 1 {
		a.port = ports[0]
	}
	return a
}

// onlyPeers returns a line in lower case, without the addresses that cannot be a peer.
func onlyPeers(line string) string {
	line = strings.ToLower(strings.ReplaceAll(line[:min(len(line), maxLine)], `\"`, `"`))
	return urlPath.ReplaceAllString(notPeers.ReplaceAllString(line, ""), "$1")
}

// sourceFile matches the names in places such as "at db.py:12".
var sourceFile = regexp.MustCompile(`^[^.]+\.(?:go|py|[cm]?js|ts|java|kt|rb|rs|php|cs|c|cc|cpp|h|ex)$`)

func (a *address) empty() bool { return len(a.names)+len(a.ips) == 0 }

// local returns the host that stands for the pod itself, with the port, or "". Beside another
// name, that host is usually a proxy.
func (a *address) local() string {
	own := address{port: a.port}
	own.names = filter(a.names, func(name string) bool { return name == "localhost" })
	own.ips = filter(a.ips, func(ip netip.Addr) bool { return ip.IsLoopback() || ip.IsUnspecified() })
	return cmp.Or(own.texts()...)
}

// texts returns the names and the IP addresses, each with the port.
func (a *address) texts() []string {
	all := slices.Clone(a.names)
	for _, ip := range a.ips {
		all = append(all, ip.String())
	}
	for i, host := range all {
		if a.port != 0 {
			all[i] = net.JoinHostPort(host, strconv.Itoa(int(a.port)))
		}
	}
	return all
}

func appendNew[T comparable](all []T, x T) []T {
	if slices.Contains(all, x) {
		return all
	}
	return append(all, x)
}
