//go:build linux && integration

package release_test

import (
	"testing"

	"outrider/integration/testkit/testcache"
)

func TestMain(m *testing.M) {
	testcache.Disable()
	m.Run()
}
