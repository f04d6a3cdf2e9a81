package acme

import (
	"context"
	"encoding/json"
	"errors"
	"path"
	"strings"
	"time"

	"github.com/caddyserver/certmagic"
	protocol "github.com/mholt/acmez/v3/acme"
)

// adviceStorage makes certmagic ask again for renewal advice that could not be fetched when a certificate
// was issued (RFC 9773, 4.3). certmagic refreshes only advice that has a window, so Load fills in one that
// never begins. The files do not change until the authority has answered.
type adviceStorage struct{ certmagic.Storage }

// Load implements certmagic.Storage.
func (s adviceStorage) Load(ctx context.Context, key string) ([]byte, error) {
	data, err := s.Storage.Load(ctx, key)
	if err != nil || !strings.HasPrefix(key, certmagic.StorageKeys.CertsPrefix("")) || path.Ext(key) != ".json" {
		return data, err
	}
	var metadata certmagic.CertificateResource
	var c protocol.Certificate
	readable := json.Unmarshal(data, &metadata) == nil && json.Unmarshal(metadata.IssuerData, &c) == nil
	// A failed request leaves empty advice, whereas an authority that offers none leaves nil.
	if !readable || c.RenewalInfo == nil || c.RenewalInfo.HasWindow() {
		return data, nil
	}
	c.RenewalInfo = placeholderAdvice(key)
	if metadata.IssuerData, err = json.Marshal(c); err != nil {
		return nil, err
	}
	return json.Marshal(metadata)
}

// placeholderAdvice returns advice that is due for a refresh, and leaves the time of renewal to the
// certificate's lifetime. certmagic names a lock after id.
func placeholderAdvice(id string) *protocol.RenewalInfo {
	never := time.Date(9999, time.January, 1, 0, 0, 0, 0, time.UTC)
	advice := &protocol.RenewalInfo{UniqueIdentifier: id, SelectedTime: never}
	advice.SuggestedWindow.Start, advice.SuggestedWindow.End = never, never.Add(time.Hour)
	return advice
}

// GetRenewalInfo implements certmagic.RenewalInfoGetter. It ignores the context of the cache, which
// ends only after this call has returned.
func (i *issuer) GetRenewalInfo(_ context.Context, c certmagic.Certificate) (protocol.RenewalInfo, error) {
	advice, err := i.ACMEIssuer.GetRenewalInfo(i.lifetime, c)
	if errors.Is(err, protocol.ErrUnsupported) { // the authority has stopped offering it; empty advice ends the requests
		return protocol.RenewalInfo{}, nil
	}
	return advice, err
}
