package acme

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http/httptrace"
	"path"
	"strings"
	"sync"

	"github.com/caddyserver/certmagic"
	protocol "github.com/mholt/acmez/v3/acme"
)

// issuer orders the certificate of one name. Because it is not itself a *certmagic.ACMEIssuer, certmagic
// does not say which certificate a renewal replaces. The authority would refuse that after a change of
// email, which creates another account.
type issuer struct {
	*certmagic.ACMEIssuer
	lifetime context.Context
	attempts *attempts
	storage  certmagic.Storage
	hasEmail bool
}

func newIssuer(lifetime context.Context, c *certmagic.Config, name string, s Settings) *issuer {
	inner := certmagic.NewACMEIssuer(c, certmagic.ACMEIssuer{
		CA:     s.Directory,
		TestCA: s.Directory, // otherwise retries go to Let's Encrypt's staging service
		Email:  s.Email, Agreed: true, TrustedRoots: s.Roots, Logger: c.Logger,

		ListenHost: s.Listener.Addr().Unmap().String(), AltHTTPPort: int(s.Listener.Port()),
		DisableTLSALPNChallenge: true, DisableDistributedSolvers: true,
	})
	if s.Email == "" {
		inner.NewAccountFunc = withoutContact
	}
	key := path.Join("attempts", certmagic.StorageKeys.Safe(inner.IssuerKey()), name+".json")
	return &issuer{ACMEIssuer: inner, lifetime: lifetime, attempts: &attempts{storage: c.Storage, key: key}, storage: c.Storage, hasEmail: s.Email != ""}
}

// PreCheck implements certmagic.PreChecker, and chooses the account for an order. Given no Email, certmagic
// would guess one: any that this process has used before, or the name of an empty folder.
func (i *issuer) PreCheck(ctx context.Context, names []string, interactive bool) error {
	if !i.hasEmail {
		i.Email = storedAccount(ctx, i.storage, i.IssuerKey())
	}
	return i.ACMEIssuer.PreCheck(ctx, names, interactive)
}

// Issue implements certmagic.Issuer. An order counts once it has a verified connection to the authority.
func (i *issuer) Issue(ctx context.Context, csr *x509.CertificateRequest) (*certmagic.IssuedCertificate, error) {
	if i.AltHTTPPort == 0 { // certmagic would open port 80
		return nil, errors.New("no cleartext HTTP listener has a TCP port for the authority's challenge")
	}
	if err := i.attempts.await(ctx); err != nil {
		return nil, err
	}
	count := sync.OnceFunc(func() { i.attempts.count(ctx) })
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { count() }}
	return i.ACMEIssuer.Issue(httptrace.WithClientTrace(ctx, trace), csr)
}

// reason returns the authority's own words for a failure, if it has answered.
func reason(err error) string {
	if p, ok := errors.AsType[protocol.Problem](err); ok && p.Detail != "" {
		return fmt.Sprintf("%s (%s)", p.Detail, strings.TrimPrefix(p.Type, protocol.ProblemTypeNamespace))
	}
	return err.Error()
}
