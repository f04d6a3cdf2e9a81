package acme

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/sirupsen/logrus"
	"go.uber.org/zap"
)

// storageRetry is the time between attempts to get a first certificate while the storage fails.
const storageRetry = 5 * time.Second

// domain keeps the certificate of one name. Each has a cache of its own, because stopping a cache is the
// only way to cancel its renewals, and because a cache asks the authority about one name after another.
type domain struct {
	name     string
	settings Settings
	log      logrus.FieldLogger
	started  time.Time
	file     string // The certificate from the authority in settings is stored here.
	previous issued // previous comes from earlier settings, and is served until there is a new certificate.

	cache   *certmagic.Cache
	config  *certmagic.Config
	issuer  *issuer
	storage *storage
	stop    func() // stop returns when nothing writes the name's files any more.
}

func (c *Certificates) startDomain(name string, s Settings) *domain {
	ctx, cancel := context.WithCancel(context.Background())
	d := &domain{name: name, settings: s, log: c.options.Log.WithField("domain", name), started: time.Now()}
	logger := zap.New(logCore{d.log})
	d.storage = newStorage(ctx, c.options.Folder, &c.locks, d.log)
	d.cache = certmagic.NewCache(certmagic.CacheOptions{
		Logger: logger, RenewCheckInterval: c.options.RenewCheckInterval,
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return d.config, nil },
	})
	d.config = certmagic.New(d.cache, certmagic.Config{
		Logger: logger, Storage: adviceStorage{d.storage}, OCSP: certmagic.OCSPConfig{DisableStapling: true}, OnEvent: d.onEvent,
		KeySource: certmagic.StandardKeyGenerator{KeyType: certmagic.P256}, // a handshake signs much more slowly with the default, P-384
	})
	d.issuer = newIssuer(ctx, d.config, name, s)
	d.config.Issuers = []certmagic.Issuer{d.issuer}
	d.file = d.storage.path(certmagic.StorageKeys.SiteCert(d.issuer.IssuerKey(), name))

	var running sync.WaitGroup
	err := d.load(ctx)
	d.previous = d.findPrevious(ctx, (*c.domains.Load())[name])
	running.Go(func() { d.obtain(ctx, err) })
	d.stop = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		d.cache.Stop()
		c.locks.awaitRelease(d.storage)
	})
	return d
}

// load reads the name's files. It returns fs.ErrNotExist if a certificate has to be ordered.
func (d *domain) load(ctx context.Context) error {
	d.issuer.attempts.load(ctx)
	stored, err := d.config.CacheManagedCertificate(ctx, d.name)
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable || errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err != nil {
		return d.setAside(err)
	}
	d.storage.report(nil)
	if !stored.NeedsRenewal(d.config) {
		d.issuer.attempts.reset(ctx)
	}
	return nil
}

// setAside moves damaged files away, since certmagic orders nothing while they exist.
func (d *domain) setAside(damage error) error {
	folder := d.storage.path(certmagic.StorageKeys.CertsSitePrefix(d.issuer.IssuerKey(), d.name))
	aside := folder + ".damaged-" + time.Now().UTC().Format("20060102T150405.000")
	if err := os.Rename(folder, aside); err != nil {
		d.storage.report(err)
		return err
	}
	d.log.WithError(damage).WithField("moved_to", aside).Warn("the stored certificate is damaged; ordering a new one")
	return fs.ErrNotExist
}

// obtain gets a first certificate into the cache, which renews it from then on. err is the result of load.
// certmagic's ManageAsync would abandon the name after a storage error.
func (d *domain) obtain(ctx context.Context, err error) {
	for ; err != nil; err = d.load(ctx) {
		// ObtainCertAsync blocks, and repeats failed orders. onEvent and the storage report its errors.
		if errors.Is(err, fs.ErrNotExist) && d.config.ObtainCertAsync(ctx, d.name) == nil && d.load(ctx) == nil {
			return
		}
		if sleep(ctx, storageRetry) != nil {
			return
		}
	}
	d.renewIfDue(ctx)
}

// renewIfDue makes the first check of a stored certificate. It renews a due one itself, because the cache
// would still wait after a renewal that has failed with earlier settings: certmagic keeps that backoff for
// the whole process.
func (d *domain) renewIfDue(ctx context.Context) {
	for _, stored := range d.cache.AllMatchingCertificates(d.name) {
		// RenewCertSync makes one attempt. onEvent and the storage report its errors.
		if stored.NeedsRenewal(d.config) {
			if d.config.RenewCertSync(ctx, d.name, false) == nil {
				d.replace(ctx, stored)
			}
			return
		}
	}
	if err := d.cache.RenewManagedCertificates(ctx); err != nil { // the authority may advise an early renewal
		d.log.WithError(err).Error("cannot check whether the certificate is due for renewal")
	}
}

// replace puts the stored certificate into the cache in place of old. If that fails, the next check does it.
func (d *domain) replace(ctx context.Context, old certmagic.Certificate) {
	if renewed, err := d.config.CacheManagedCertificate(ctx, d.name); err == nil && renewed.Hash() != old.Hash() {
		d.cache.Remove([]string{old.Hash()})
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

func (d *domain) onEvent(ctx context.Context, event string, data map[string]any) error {
	switch err, _ := data["error"].(error); {
	case event == "cert_obtained":
		d.issuer.attempts.reset(ctx)
		d.log.Info("obtained a certificate")
	case event == "cert_failed" && err != nil && ctx.Err() == nil:
		d.issuer.attempts.fail(ctx, reason(err))
		d.log.WithField(logrus.ErrorKey, reason(err)).Error("cannot obtain a certificate")
	}
	return nil
}

func (d *domain) status() Status {
	s := Status{File: d.file, Since: d.started}
	if served := d.served(); served.file != d.file {
		s.EarlierFile, s.EarlierNotAfter = served.file, served.certificate.Leaf.NotAfter
	}
	if c := d.own().certificate; c != nil {
		s.NotAfter = c.Leaf.NotAfter
	}
	r := d.issuer.attempts.current()
	if wait := r.wait(); wait > 0 {
		s.Paused, s.Since, s.Reason = time.Now().Add(wait), r.Since, "earlier orders were interrupted, or their certificates could not be saved"
	}
	if r.Reason != "" {
		s.Since, s.Reason = r.Since, r.Reason
	}
	if f := d.storage.failure.Load(); f != nil {
		s.Since, s.Reason = f.since, "state_dir cannot be used: "+f.err.Error()
	}
	return s
}
