package app_test

import (
	"testing"

	"outrider/scripting/cases"
	"outrider/scripting/record"
)

func TestARecordedCaseKeepsThePortOfItsHost(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"http", "https"} {
		row, _ := cases.RowOf(&record.Entry{Read: record.Read{Scheme: &scheme, Host: new("shop"), Headers: []record.Field{{Name: "host", Value: "Shop:8443"}}}}, nil)
		r, err := cases.NewRequest(row.Spec)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := r.URL(), scheme+"://Shop:8443/"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
