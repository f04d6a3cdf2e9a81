package acme

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"path"
	"strings"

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
}

func newIssuer(lifetime context.Context, c *certmagic.Config, name string, s Settings) *issuer {
	inner := certmagic.NewACMEIssuer(c, certmagic.ACMEIssuer{
		CA:     s.Directory,
		TestCA: s.Directory, // otherwise retries go to Let's Encrypt's staging service
		Email:  s.Email, Agreed: true, TrustedRoots: s.Roots, Logger: c.Logger,

		ListenHost: s.Listener.Addr().Unmap().String(), AltHTTPPort: int(s.Listener.Port()),
		DisableTLSALPNChallenge: true, DisableDistributedSolvers: true,
	})
	key := path.Join("attempts", certmagic.StorageKeys.Safe(inner.IssuerKey()), name+".json")
	return &issuer{inner, lifetime, &attempts{storage: c.Storage, key: key}}
}

// Issue implements certmagic.Issuer.
func (i *issuer) Issue(ctx context.Context, csr *x509.CertificateRequest) (*certmagic.IssuedCertificate, error) {
	if i.AltHTTPPort == 0 { // certmagic would open port 80
		return nil, errors.New("no cleartext HTTP listener has a TCP port for the authority's challenge")
	}
	if err := i.attempts.begin(ctx); err != nil {
		return nil, err
	}
	return i.ACMEIssuer.Issue(ctx, csr)
}

// GetRenewalInfo implements certmagic.RenewalInfoGetter. It ignores the context of the cache, which
// ends only after this call has returned.
func (i *issuer) GetRenewalInfo(_ context.Context, c certmagic.Certificate) (protocol.RenewalInfo, error) {
	return i.ACMEIssuer.GetRenewalInfo(i.lifetime, c)
}

// reason returns the authority's own words for a failure, if it has answered.
func reason(err error) string {
	if p, ok := errors.AsType[protocol.Problem](err); ok && p.Detail != "" {
		return fmt.Sprintf("%s (%s)", p.Detail, strings.TrimPrefix(p.Type, protocol.ProblemTypeNamespace))
	}
	return err.Error()
}
