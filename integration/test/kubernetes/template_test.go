package kubernetes_test

import (
	"strings"
	"testing"
)

// A database in the file of its app would become a replica of the app, and get a share of its calls.
func TestChartRefusesATemplateWithTwoWorkloads(t *testing.T) {
	t.Parallel()
	_, err := attach(t, statesNothing+"---"+strings.ReplaceAll(statesNothing, "stock", "redis"), "{}")
	if want := "stock and redis, which would all get the calls to stock"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("want an error with %q, got %v", want, err)
	}
}
