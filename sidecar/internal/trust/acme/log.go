package acme

import (
	"github.com/sirupsen/logrus"
	"go.uber.org/zap/zapcore"
)

// logCore is a zapcore.Core that passes certmagic's log to logrus. It lowers the levels, because
// certmagic reports every step, and this package logs what an operator has to act on.
type logCore struct{ log logrus.FieldLogger }

func (logCore) Enabled(level zapcore.Level) bool { return level >= zapcore.InfoLevel }

func (logCore) Sync() error { return nil }

func (c logCore) With(fields []zapcore.Field) zapcore.Core { return logCore{c.entry(fields)} }

func (c logCore) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if !c.Enabled(e.Level) {
		return checked
	}
	return checked.AddCore(e, c)
}

func (c logCore) Write(e zapcore.Entry, fields []zapcore.Field) error {
	entry, level := c.entry(fields), logrus.DebugLevel
	if _, stepOfOrder := entry.Data["identifier"]; e.Level >= zapcore.ErrorLevel && !stepOfOrder {
		level = logrus.WarnLevel
	}
	entry.Log(level, "acme: "+e.Message)
	return nil
}

func (c logCore) entry(fields []zapcore.Field) *logrus.Entry {
	values := zapcore.NewMapObjectEncoder()
	for _, f := range fields {
		f.AddTo(values)
	}
	return c.log.WithFields(values.Fields)
}
