package record

import (
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// Secrets holds the values that must not appear in records.
type Secrets []string

var (
	secretWord = regexp.MustCompile(`(?i)(^|_)(keys?|pat|pass|pwd?|pin|otp|sig|cv[cv]|salt|appid)\d*(_|$)`)
	jsonKey    = regexp.MustCompile(`"[a-z_]+"\s*:`)
	listItem   = regexp.MustCompile(`[^\s,;:|&="'{}\[\]]{8,}`)
	longWord   = regexp.MustCompile(`[A-Za-z0-9]{16,}`)
)

// NewSecrets returns the secrets in ctx.env: the variables that are declared as secrets or whose names suggest one,
// each of their items, and the parts of any variable that look like a credential.
func NewSecrets(env map[string]string, declared []string) Secrets {
	var all Secrets
	for name, value := range env {
		m := new(hashKey).masker(nil)
		m.Text(value)
		m.query(strings.NewReplacer(";", "&", " ", "&").Replace(value)) // a connection string
		found := slices.Concat(m.secrets, slices.DeleteFunc(listItem.FindAllString(strings.ReplaceAll(value, "/", " "), -1), isReadable))
		if slices.Contains(declared, name) || NamesSecret(name) {
			found = append(append(found, value, strings.TrimSpace(value)), listItem.FindAllString(jsonKey.ReplaceAllString(value, " "), -1)...)
		}
		for _, s := range found {
			if len(s) >= minSecret && s != "true" && s != "false" {
				quoted, _ := json.Marshal(s) // cannot fail for a string
				all = append(all, s, url.QueryEscape(s), url.PathEscape(s), string(quoted[1:len(quoted)-1]))
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// NamesSecret reports whether the name of a variable suggests a secret.
func NamesSecret(name string) bool { return isCredential(name) || secretWord.MatchString(name) }

// isReadable reports whether a text has no long run of both letters and digits, as generated keys do.
func isReadable(text string) bool {
	const digits = "0123456789"
	return !slices.ContainsFunc(longWord.FindAllString(text, -1), func(word string) bool {
		return strings.ContainsAny(strings.Trim(word, digits), digits)
	})
}
