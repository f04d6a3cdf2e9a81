package config

import (
	"errors"
	"strings"
	"testing"
)

func TestAStarInStateDirIsTheDirectoryThatTheSidecarClaims(t *testing.T) {
	t.Parallel()
	claims := func(parent string) (string, error) { return parent + "/own", nil }
	fails := func(string) (string, error) { return "", errors.New("permission denied") }
	for _, c := range []struct {
		written       string
		claim         func(string) (string, error)
		want, warning string
	}{
		{"/state", claims, "/state", ""},
		{"/state/*", claims, "/state/own", ""},
		{"/state/*", nil, "/state", ""},
		{"/state/*", fails, "/state/unclaimed", "permission denied; make /state writable"},
	} {
		got, err := Load(Source{Env: []string{"OUTRIDER_CONFIG=app: 127.0.0.1:3000", "OUTRIDER_STATE_DIR=" + c.written}, ClaimStateDir: c.claim})
		if err != nil || got.StateDir != c.want || !strings.Contains(strings.Join(got.Warnings, "\n"), c.warning) {
			t.Errorf("%s: want %s, got %+v, %v", c.written, c.want, got, err)
		}
	}
}
