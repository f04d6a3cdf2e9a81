package acme

import (
	"slices"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"go.uber.org/zap"
)

func TestOnlyCertmagicsErrorsOutsideAnOrderAreWarnings(t *testing.T) {
	log, hook := test.NewNullLogger()
	log.SetLevel(logrus.DebugLevel)
	library := zap.New(logCore{log})
	library.Debug("detail")
	library.Warn("advice")
	library.With(zap.String("identifier", "shop.example")).Error("failed step")
	library.Error("failed maintenance")
	var got []string
	for _, e := range hook.AllEntries() {
		got = append(got, e.Level.String()+" "+e.Message)
	}
	if want := []string{"debug acme: advice", "debug acme: failed step", "warning acme: failed maintenance"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
