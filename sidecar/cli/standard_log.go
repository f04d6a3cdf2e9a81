package cli

import (
	"log" //nolint:depguard // libraries write to it
	"strings"

	"github.com/sirupsen/logrus"
)

// forwardStandardLog turns what libraries write to Go's standard log into warnings, until restore is
// called. That log belongs to the process, so only a command may take it over, as it does with signals.
func forwardStandardLog(to logrus.FieldLogger) (restore func()) {
	output, flags := log.Writer(), log.Flags()
	log.SetOutput(libraryLog{to})
	log.SetFlags(0)
	return func() {
		log.SetOutput(output)
		log.SetFlags(flags)
	}
}

// libraryLog logs each write as one warning.
type libraryLog struct{ to logrus.FieldLogger }

func (l libraryLog) Write(message []byte) (int, error) {
	l.to.WithField("text", strings.TrimSpace(string(message))).Warn("a library has reported a problem")
	return len(message), nil
}
