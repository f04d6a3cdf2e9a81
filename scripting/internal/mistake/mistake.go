// Package mistake marks the warnings about wrong code that only a call of the script reveals, so that a test
// report can tell them from console output and from warnings about a request. The log shows no mark.
package mistake

import (
	"context"

	"github.com/sirupsen/logrus"
)

type mark struct{}

// Warnf logs a marked warning.
func Warnf(log logrus.FieldLogger, format string, args ...any) {
	log.WithFields(nil).WithContext(context.WithValue(context.Background(), mark{}, true)).Warnf(format, args...)
}

// Is reports whether an entry comes from [Warnf].
func Is(e *logrus.Entry) bool { return e.Context != nil && e.Context.Value(mark{}) != nil }
