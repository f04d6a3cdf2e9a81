package php

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
)

const (
	denyAll  = "Require all denied\n"
	grantAll = "Require all granted\n"
)

func section(opening, content string) string {
	name, _, _ := strings.Cut(opening, " ")
	return "<" + opening + ">\n" + content + "</" + name + ">\n"
}

func TestOnlyADenialOfEverythingMakesADirectoryPrivate(t *testing.T) {
	t.Parallel()
	for want, texts := range map[access][]string{
		denied: {
			denyAll, "deny from all", "Order Deny,Allow\r\n\tDENY  FROM  ALL\r\n", "Order allow,deny", "Require all \\\r\n denied", `Deny from "all"`,
			"# Allow from all\n" + denyAll, "Deny from all\nAllow from none", section("IfModule !mod_authz_core.c", "Deny from all\n"),
			section("IfModule a", section("IfVersion >= 2.4", denyAll)), section("Files *", denyAll), section(`FilesMatch ".*"`, denyAll),
			section("Limit GET POST", denyAll), section("LimitExcept POST", denyAll), section("Files a", denyAll) + denyAll, "</Files>\n" + denyAll,
		},
		inherited: {
			"", "RewriteEngine on", "# " + denyAll, "Deny from 192.0.2.1", "Require not ip 192.0.2.1", "Order deny,allow",
			section("Files *.log", denyAll), section(`Files ~ "^README$"`, section("IfModule a", denyAll)), section("Limit PUT", denyAll),
			section("LimitExcept GET", denyAll), section(`If "%{HTTP_HOST} == 'a'"`, denyAll), section("IfModule !mod_rewrite.c", denyAll),
		},
		granted: {
			grantAll, "Order allow,deny\nAllow from all", "Deny from all\nAllow from 192.0.2.1", denyAll + "Require valid-user",
			denyAll + section(`FilesMatch "\.css$"`, section("IfModule a", grantAll)),
		},
	} {
		for _, text := range texts {
			if got := parseAccess(text); got != want {
				t.Errorf("%q: got %d, want %d", text, got, want)
			}
		}
	}
}

func TestOtherLinesDoNotUndoADenial(t *testing.T) {
	t.Parallel()
	other := rapid.SampledFrom([]string{"\n", "# " + grantAll, "Options -Indexes\n", "#<Files a>\n", section("Files a", denyAll), section("IfModule a", ""), ">\n"})
	seed.Check(t, func(t *rapid.T) {
		parseAccess(rapid.StringOf(rapid.RuneFrom([]rune("</> \\\"\r\na"))).Draw(t, "noise"))
		text := strings.Join(rapid.SliceOf(other).Draw(t, "before"), "") + denyAll + strings.Join(rapid.SliceOf(other).Draw(t, "after"), "")
		if rapid.Bool().Draw(t, "from Windows") {
			text = strings.ToUpper(strings.ReplaceAll(text, "\n", "\r\n"))
		}
		if parseAccess(text) != denied || parseAccess(text+grantAll) != granted {
			t.Fatalf("%q is misread", text)
		}
	})
}
