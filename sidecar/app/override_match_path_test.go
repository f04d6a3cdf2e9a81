package app_test

import "testing"

func TestAnOverrideMatchesAPathWithoutItsPercentEncoding(t *testing.T) {
	t.Parallel()
	s := startLab(t, "")
	s.override(`{"match": {"path": "/users/ann@example.com"}, "respond": {"status": 503}}`)
	if a := s.get("/users/ann%40example.com"); a.status != 503 {
		t.Errorf("status %d, want 503", a.status)
	}
}
