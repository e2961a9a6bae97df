// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"cmp"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// found returns the addresses in a line of a crash, or "-".
func found(line string) string {
	a := lastAddress([]entry{{text: line}}, false)
	return cmp.Or(strings.Join(a.texts(), ","), "-")
}

// clients returns the errors of real clients, each with its addresses.
func clients(t testing.TB) map[string]string {
	content, err := os.ReadFile("testdata/clients.txt")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for line := range strings.Lines(string(content)) {
		if want, text, ok := strings.Cut(strings.TrimSpace(line), "\t"); ok {
			all[text] = want
		}
	}
	return all
}

func TestAddressesOfRealClients(t *testing.T) {
	for line, want := range clients(t) {
		if got := found(line); got != want {
			t.Errorf("%s\nhas the addresses %s, want %s", line, got, want)
		}
	}
}

func TestOnlyThePeerOfANetworkErrorIsAnAddress(t *testing.T) {
	for line, want := range map[string]string{
		`ModuleNotFoundError: no module named db, see http://docs/`:                                       "-",
		`failed to connect to db:5432: FATAL: password authentication failed for user "shop"`:             "-",
		`Get "https://db:5432/": could not connect: x509: certificate has expired`:                        "-",
		`ERROR cache:57 connection refused`:                                                               "-",
		`connection refused at db.py:12`:                                                                  "-",
		`12:30:45 cannot connect to postgres`:                                                             "-",
		`cannot connect to postgres: connect ECONNREFUSED 10.0.3.7:5432`:                                  "10.0.3.7:5432",
		`cannot connect to postgres://cache:1234@db:5432/shop`:                                            "db:5432",
		`read tcp 10.1.0.5:41234->10.96.0.3:6379: i/o timeout`:                                            "10.96.0.3:6379",
		`lookup db on 10.96.0.10:53: read udp 10.1.0.5:4000->10.96.0.10:53: i/o timeout`:                  "db",
		`dial tcp [fd00::7]:5432: connect: connection refused`:                                            "[fd00::7]:5432",
		`Error: connect ECONNREFUSED ::1:5432`:                                                            "[::1]:5432",
		`{"level":"fatal","error":"Get \"http://rates/\": context deadline exceeded"}`:                    "rates",
		`(111: Connection refused), client: 10.1.0.1:4000, upstream: "http://10.96.0.9:80/", host: "web"`: "10.96.0.9:80",
		`request to http://db:80/ timed out, see https://example.com/runbook`:                             "db:80",
		`** server can't find db.shop.svc.cluster.local: NXDOMAIN`:                                        "db.shop.svc.cluster.local",
		`Get http://api.example.com/proxy?to=http://db:5432/x: connection refused`:                        "api.example.com",
		`Get "http://api:80?to=http://db:5432": connection refused`:                                       "api:80",
		`HTTPConnectionPool(host='api', port=80): url: /proxy/http://db:5432/ (connection refused)`:       "api:80",
		`nc: bad address 'db'`: "db",
	} {
		if got := found(line); got != want {
			t.Errorf("%s\nhas the addresses %s, want %s", line, got, want)
		}
	}
}

func TestErrorsHaveTheSamePeerWithIPv6(t *testing.T) {
	// IP is the bare address, and HOST has brackets for IPv6.
	lines := []string{
		`dial tcp HOST:5432: connect: connection refused`,
		`dial tcp HOST:5432: i/o timeout`,
		`Get "http://db:5432/": dial tcp HOST:5432: connect: no route to host`,
		`Error: connect ECONNREFUSED IP:5432`,
		`Error: connect ETIMEDOUT IP:5432`,
		`Error: connect EHOSTUNREACH IP:5432`,
		`psql: error: connection to server at "db" (IP), port 5432 failed: Connection refused`,
		`psql: error: connection to server at "IP", port 5432 failed: Connection refused`,
		`curl: (7) Failed to connect to IP port 5432 after 0 ms: Couldn't connect to server`,
		`Connection refused: db/HOST:5432`,
		`(111: Connection refused) while connecting to upstream, upstream: "http://HOST:5432/"`,
		`HTTPConnectionPool(host='IP', port=5432): Max retries exceeded (Connection refused)`,
		`failed to connect to host=IP port=5432: connection refused`,
		`Could not connect to Redis at IP:5432: Connection refused`,
	}
	for _, ip := range []string{"10.96.0.7", "fd00::7", "fd00:10:96::7", "fd30:1c53:5f8a::b686", "2001:db8:0:4:8a3f:1c:9:7", "fd00:10:96::53"} {
		host := strings.TrimSuffix(net.JoinHostPort(ip, "1"), ":1")
		for _, line := range lines {
			text := strings.NewReplacer("HOST:", host+":", "IP", ip).Replace(line)
			a := lastAddress([]entry{{text: text}}, false)
			invented := slices.ContainsFunc(a.names, func(name string) bool { return name != "db" })
			if invented || a.port != 5432 || !slices.Equal(a.ips, []netip.Addr{netip.MustParseAddr(ip)}) {
				t.Errorf("%s\nhas the addresses %v, want %s:5432", text, a.texts(), host)
			}
		}
	}
}

func TestIPv6WithoutAPortIsNotSplit(t *testing.T) {
	for line, want := range map[string]string{
		`Can't connect to MySQL server on 'fd00:10:96::7' (111)`:         "fd00:10:96::7",
		`Get "http://[fd00:10:96::7]/health": context deadline exceeded`: "fd00:10:96::7",
		`connect ECONNREFUSED ::ffff:10.96.0.7:5432`:                     "10.96.0.7:5432",
		`Failed to connect to fd00:10:96::7: connection refused`:         "-",
		`Failed to connect to 10.96.0.7: connection refused`:             "-",
	} {
		if got := found(line); got != want {
			t.Errorf("%s\nhas the address %s, want %s", line, got, want)
		}
	}
}

func TestOnlyTheResolverFailsToLookUpAName(t *testing.T) {
	type result struct {
		addresses  string
		unresolved bool
	}
	for line, want := range map[string]result{
		`failed to lookup user: dial tcp 10.96.0.5:5432: connect: connection refused`: {"10.96.0.5:5432", false},
		`tenant lookup failed: dial tcp 10.96.0.5:5432: i/o timeout`:                  {"10.96.0.5:5432", false},
		`lookup user on replica: dial tcp 10.96.0.5:5432: i/o timeout`:                {"10.96.0.5:5432", false},
		`failed to lookup user: dial tcp: lookup db: no such host`:                    {"db", true},
		`failed to lookup address information: Name or service not known`:             {"-", true},
		`failed to lookup user on 10.96.0.5:389: connect: connection refused`:         {"10.96.0.5:389", false},
		`lookup _mongodb._tcp.db on 10.96.0.10:53: i/o timeout`:                       {"db", true},
		`dial tcp: lookup my_db on 10.96.0.10:53: no such host`:                       {"-", true},
		`lookup db: i/o timeout`:                                                        {"db", true},
		`dial tcp: lookup db: i/o timeout`:                                              {"db", true},
		`lookup db.shop.: Temporary failure in name resolution`:                         {"db.shop", true},
		`lookup db on [fd00::a]:53: read udp [fd00::5]:4000->[fd00::a]:53: i/o timeout`: {"db", true},
	} {
		if got := (result{found(line), isUnresolved(line)}); got != want {
			t.Errorf("%s\nhas %+v, want %+v", line, got, want)
		}
	}
}

// Addresses are printed, and their parts become paths of requests.
func FuzzParseAddress(f *testing.F) {
	for line := range clients(f) {
		f.Add(line, false)
	}
	f.Add("waiting for db-0.db:5432 or [::1]:80", true)
	plain := regexp.MustCompile(`^[a-z0-9.:\[\]-]{1,261}$`)
	f.Fuzz(func(t *testing.T, line string, waits bool) {
		isNetworkError(line)
		a := parseAddress(line, waits)
		texts := a.texts()
		for _, m := range mentionsIn([]entry{{text: line}}) {
			mentioned := m.address()
			texts = append(texts, mentioned.texts()...)
		}
		for _, text := range texts {
			if !plain.MatchString(text) || a.port < 0 || a.port > 65535 {
				t.Errorf("parseAddress(%q) returns %q, want a host and a port", line, text)
			}
		}
	})
}
