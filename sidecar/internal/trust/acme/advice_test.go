package acme

import (
	"os"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"
)

// The tests against pebble have an authority that offers advice.
func TestAnAuthorityWithoutAdviceCausesNoWarningAndNoRenewal(t *testing.T) {
	s := newSite(t)
	s.start()
	s.await(nil)
	expectQuietCheck := func(when string) {
		t.Helper()
		d := s.domain()
		check(t, d.cache.RenewManagedCertificates(t.Context()))
		if d.cache.AllMatchingCertificates(s.name)[0].NeedsRenewal(d.config) || s.authority.orders.Load() != 1 {
			t.Errorf("%s, the certificate is renewed", when)
		}
		for _, e := range s.log.AllEntries() {
			if e.Level <= logrus.WarnLevel {
				t.Errorf("%s, the log says: %s %v", when, e.Message, e.Data)
			}
		}
	}
	expectQuietCheck("if it has never offered any")

	s.Stop()
	file := s.files("certificates/*/*/*.json")[0]
	metadata, err := os.ReadFile(file)
	check(t, err)
	check(t, os.WriteFile(file, []byte(strings.Replace(string(metadata), `"url"`, `"renewal_info": {}, "url"`, 1)), 0o600))
	s.start()
	expectQuietCheck("if it has stopped after a failed request")
}
