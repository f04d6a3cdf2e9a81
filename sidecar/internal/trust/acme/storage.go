package acme

import (
	"context"
	"errors"
	"io/fs"
	"sync/atomic"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/sirupsen/logrus"
)

// storage is one name's access to the files. It remembers errors, for which certmagic has no event.
type storage struct {
	certmagic.Storage // the interface hides the methods for lock files
	path              func(key string) string
	lifetime          context.Context
	locks             *locks
	log               logrus.FieldLogger
	failure           atomic.Pointer[failure] // nil while the storage works
}

type failure struct {
	err   error
	since time.Time
}

func newStorage(lifetime context.Context, folder string, l *locks, log logrus.FieldLogger) *storage {
	files := &certmagic.FileStorage{Path: folder}
	return &storage{Storage: files, path: files.Filename, lifetime: lifetime, locks: l, log: log}
}

// Load implements certmagic.Storage.
func (s *storage) Load(ctx context.Context, key string) ([]byte, error) {
	data, err := s.Storage.Load(ctx, key)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.report(err)
	}
	return data, err
}

// Store implements certmagic.Storage.
func (s *storage) Store(ctx context.Context, key string, data []byte) error {
	err := s.Storage.Store(ctx, key, data)
	s.report(err)
	return err
}

// report records an error, or with nil that the storage works again. It logs the first error of a series.
func (s *storage) report(err error) {
	switch before := s.failure.Load(); {
	case err == nil:
		s.failure.Store(nil)
	case before != nil:
		s.failure.Store(&failure{err, before.since})
	default:
		s.failure.Store(&failure{err, time.Now()})
		s.log.WithError(err).Error("cannot keep the certificate in state_dir")
	}
}

// Lock implements certmagic.Storage.
func (s *storage) Lock(_ context.Context, name string) error {
	return s.locks.acquire(s.lifetime, name, s)
}

// Unlock implements certmagic.Storage.
func (s *storage) Unlock(_ context.Context, name string) error {
	s.locks.release(name)
	return nil
}
