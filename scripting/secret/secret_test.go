package secret_test

import (
	"strings"
	"testing"

	"outrider/scripting/secret"
)

func TestNamesAreJudgedByWhereTheyOccur(t *testing.T) {
	type verdict struct{ field, parameter, cookie, suspect bool }
	names := secret.NewNames([]string{"customer_id", "!appid", "!X-Token"})
	for name, want := range map[string]verdict{
		"":           {},
		"address-id": {cookie: true},
		"X-Api-Key":  {true, true, true, true},
		"PWD":        {true, true, true, false},
		"user[pin]":  {true, true, true, false},
		"shipping":   {},
		"key":        {parameter: true},
		"pageToken":  {cookie: true, suspect: true},
		"remember":   {cookie: true},
		"customerId": {true, true, true, false},
		"appid":      {},
		"x_token":    {suspect: true},

		strings.Repeat("long", 40) + "Secret": {true, true, true, true},
	} {
		if got := (verdict{names.Field(name), names.Parameter(name), names.Cookie(name, "1"), secret.Suspect(name)}); got != want {
			t.Errorf("%q: %+v, want %+v", name, got, want)
		}
	}
	if !names.Cookie("u", strings.Repeat("1", 16)) {
		t.Error("a long cookie is taken for public")
	}
}

func TestTokensAreFoundByTheirForm(t *testing.T) {
	got := secret.ReplaceTokens("a sk_test_madeup123 and task_test_madeup123", func(string) string { return "*" })
	if want := "a * and task_test_madeup123"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
