package compose

import (
	"slices"
	"testing"
)

func TestOnlyNotesThatSayTheSameOfTheirServicesAreMerged(t *testing.T) {
	t.Parallel()
	var notes serviceNotes
	notes.add("app", "the app needs `app-network`", "app calls web", "app has 64m", "pull fails")
	notes.add("web", "the app needs `web-network`", "web calls app", "web has 32m", "pull fails")
	notes.add("api", "the api needs `app-network`", "api has 64m")
	want := []string{
		"the app needs `SERVICE-network` (SERVICE: app, web)", "app calls web", "SERVICE has 64m (SERVICE: app, api)", "pull fails",
		"web calls app", "web has 32m", "the api needs `app-network`",
	}
	if got := notes.lines(); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
