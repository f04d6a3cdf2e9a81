package bundle_test

import (
	"testing"

	"outrider/integration/tools/scripttest"
)

func TestMain(m *testing.M) {
	scripttest.AllowLongTimeouts()
	m.Run()
}
