package acme

import (
	"crypto/x509"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
	"github.com/miekg/dns"
)

// Lifetimes of certificates.
const (
	long      = 90 * 24 * time.Hour
	alwaysDue = 30 * time.Minute // less than five of the default intervals
)

// The authority refuses orders for one name, and cannot connect to the address of the other.
const refused, elsewhere = "refused.example", "elsewhere.example"

// authority is pebble, with counters and faults.
type authority struct {
	*httptest.Server
	roots *x509.CertPool // of the certificates that it issues

	requests, orders, accounts, hanging, withheld atomic.Int32

	down      atomic.Bool
	urges     atomic.Bool  // it advises to renew every certificate at once
	withholds atomic.Bool  // it fails all requests for advice on renewal
	hangsAt   atomic.Value // a prefix of paths
}

// newAuthority starts an authority that sends its challenges to the port of an address.
func newAuthority(t *testing.T, address string, lifetime time.Duration) *authority {
	logger, store := log.New(io.Discard, "", 0), db.NewMemoryStore()
	check(t, store.AddBlockedDomain(refused))
	issuer := ca.New(logger, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": {ValidityPeriod: uint64(lifetime.Seconds())}})
	validator := va.New(logger, int(netip.MustParseAddrPort(address).Port()), 0, false, serveDNS(t), store)
	frontEnd := wfe.New(logger, store, validator, issuer, []string{"ca.example"}, false, false, 0, 0)
	pebble := frontEnd.Handler()

	a := &authority{roots: x509.NewCertPool()}
	a.roots.AddCert(issuer.GetRootCert(0).Cert)
	a.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a.requests.Add(1)
		switch prefix, hangs := a.hangsAt.Load().(string); {
		case a.down.Load():
			panic(http.ErrAbortHandler)
		case hangs && strings.HasPrefix(r.URL.Path, prefix):
			a.hanging.Add(1)
			<-t.Context().Done()
			return
		case a.withholds.Load() && strings.Contains(r.URL.Path, "/renewalInfo/"):
			a.withheld.Add(1)
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		case a.urges.Load() && strings.Contains(r.URL.Path, "/renewalInfo/"):
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `{"suggestedWindow": {"start": "2000-01-01T00:00:00Z", "end": "2000-01-02T00:00:00Z"}}`)
			return
		case r.URL.Path == "/order-plz":
			a.orders.Add(1)
		case r.URL.Path == "/sign-me-up":
			a.accounts.Add(1)
		}
		pebble.ServeHTTP(w, r)
	}))
	t.Cleanup(a.Close)
	return a
}

// serveDNS resolves all names to loopback, over TCP, and returns its address.
func serveDNS(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { listener.Close() })
	go dns.ActivateAndServe(listener, nil, dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		reply, q, ip := new(dns.Msg).SetReply(query), query.Question[0], net.IPv4(127, 0, 0, 1)
		if q.Name == elsewhere+"." {
			ip = net.IPv4(127, 0, 0, 2)
		}
		if q.Qtype == dns.TypeA {
			reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: ip}}
		}
		w.WriteMsg(reply)
	}))
	return listener.Addr().String()
}
