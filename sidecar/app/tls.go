package app

import (
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/config"
	"outrider/sidecar/credential"
	"outrider/sidecar/telemetry"
)

// credentialInterval is the interval at which certificate files are checked for changes.
const credentialInterval = time.Second

// serverCredentials loads the certificates of a listener; nil for cleartext.
func (a *App) serverCredentials(l *config.Listener) (*credential.Reloader, error) {
	t := l.TLS
	if t == nil {
		return nil, nil
	}
	protocols := []string{"h2", "http/1.1"}
	if l.TCP {
		protocols = nil
	}
	return credential.NewReloader(credential.Server{
		Pairs: t.Certificates, MinVersion: t.MinVersion.Number(),
		ClientCA: t.ClientCA, Optional: t.ClientAuth == config.ClientAuthOptional,
		Protocols: protocols, GetCertificate: a.acmeCertificate(t),
	})
}

// lookAtCredentials applies changed certificates, keys and authorities.
func (a *App) lookAtCredentials() {
	a.reloading.Lock()
	defer a.reloading.Unlock()
	for _, l := range a.listeners.Load().requests {
		a.checkCredentials(l.credentials, logrus.Fields{"listener": l.Name})
	}
	changed := false
	for name, u := range a.clusters.Current().ByName {
		if a.checkCredentials(u.Credentials, logrus.Fields{"cluster": name}) {
			next := *u.Policy()
			next.TLS = u.Credentials.Current()
			u.SetPolicy(&next)
			changed = true
		}
	}
	if changed {
		a.clusters.RefreshChecks()
	}
}

// checkCredentials reloads changed files, and reports whether there were any.
func (a *App) checkCredentials(k *credential.Reloader, whose logrus.Fields) bool {
	if k == nil {
		return false
	}
	changed, err := k.Refresh()
	switch {
	case err != nil:
		a.log.WithFields(whose).WithError(err).Error("the new certificates are invalid; keeping the old ones")
	case changed:
		a.log.WithFields(whose).WithField("not_after", firstExpiry(k).UTC().Format(time.RFC3339)).Info("new certificates are in use")
	}
	return changed
}

// firstExpiry returns when the first certificate expires; zero without certificates.
func firstExpiry(k *credential.Reloader) time.Time {
	var first time.Time
	for _, pair := range k.Current().Certificates {
		if at := pair.Leaf.NotAfter; first.IsZero() || at.Before(first) {
			first = at
		}
	}
	return first
}

// certificates returns the metrics of all server and client certificates.
func (a *App) certificates() []telemetry.Certificate {
	var all []telemetry.Certificate
	add := func(of, name string, k *credential.Reloader, pairs ...credential.Pair) {
		if k == nil {
			return
		}
		for i, pair := range k.Current().Certificates {
			all = append(all, telemetry.Certificate{Kind: of, Name: name, File: pairs[i].Cert, NotAfter: pair.Leaf.NotAfter})
		}
	}
	obtained := a.acme.Status()
	for _, l := range a.listeners.Load().requests {
		if l.TLS != nil {
			add("listener", l.Name, l.credentials, l.TLS.Certificates...)
		}
		if c := l.ACME(); c != nil {
			for _, name := range c.Names {
				if s := obtained[name]; !s.NotAfter.IsZero() {
					all = append(all, telemetry.Certificate{Kind: "listener", Name: l.Name, File: s.File, NotAfter: s.NotAfter})
				}
			}
		}
	}
	cs := a.clusters.Current()
	for _, name := range cs.Names {
		if u := cs.ByName[name]; u.Config.TLS != nil {
			add("cluster", name, u.Credentials, u.Config.TLS.Client)
		}
	}
	return all
}
