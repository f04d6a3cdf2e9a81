package proxy

import (
	"errors"
	"syscall"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/internal/refusal"
)

// refusalHolder is embedded under this name so that Server gets no exported field.
type refusalHolder = refusal.Holder //nolint:unused // refusal.Of uses its method

// shortageOf reports whether err says that this host has run out of something, and of what.
func shortageOf(err error) (refusal.Limit, bool) {
	if noDescriptors(err) {
		return refusal.Files, true
	}
	return refusal.Ports, errors.Is(err, syscall.EADDRNOTAVAIL)
}

// isShortage reports whether err is a lack of files or ports, for which no backend is to blame.
func isShortage(err error) bool {
	_, is := shortageOf(err)
	return is
}

// warnOfError logs an error of a listener or a backend. A shortage also counts as a refusal.
func (s *Server) warnOfError(err error, subject string, fields logrus.Fields, message string) {
	if limit, is := shortageOf(err); is {
		refusal.Of(s).Note(limit, fields, message)
	} else {
		s.warnings.Warn(message+" "+subject, fields, message)
	}
}
