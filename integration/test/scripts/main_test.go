//go:build integration

package scripts

import (
	"testing"

	"outrider/integration/testkit/testcache"
)

func TestMain(m *testing.M) {
	testcache.Disable()
	m.Run()
}
