package secret

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
)

// form is a kind of credential that begins with one of some prefixes.
type form struct {
	prefixes []string
	rest     string // a regular expression
}

// shortestToken is the length of the shortest text that has one of the forms.
const shortestToken = 15

//nolint:gochecknoglobals // immutable table
var forms = []form{
	{[]string{"eyJ"}, `[\w-]{8,}\.[\w-]{8,}\.[\w-]*`},
	{[]string{"ghs_", "glcbt-"}, `[\w-]{16,}\.eyJ[\w-]+\.[\w-]+`}, // these may end in a JWT

	// Stripe
	{[]string{"sk_live_", "sk_test_", "rk_live_", "rk_test_"}, `\w{8,}`},
	{[]string{"sk_org_"}, `\w{20,}`},
	{[]string{"whsec_"}, `[A-Za-z0-9+/]{16,}={0,2}`},

	// GitHub
	{[]string{"ghp_", "gho_", "ghu_", "ghs_", "ghr_"}, `\w{20,}`},
	{[]string{"github_pat_"}, `[A-Za-z0-9]{20,}\w*`},

	// GitLab
	{[]string{"glpat-"}, `[\w-]{16,}`},
	{[]string{"gloas-", "gldt-", "glrt-", "glrtr-", "glcbt-", "glptt-", "glft-", "glimt-", "glagent-", "glwt-", "glsoat-", "glffct-"}, `[\w-]{20,}`},

	// Slack
	{[]string{"xoxa-", "xoxb-", "xoxe-", "xoxp-", "xoxr-", "xoxs-"}, `[\w-]{10,}`},
	{[]string{"xapp-", "xwfp-"}, `[\w-]{20,}`},

	// Google
	{[]string{"AIza"}, `[\w-]{30,}`},
	{[]string{"GOCSPX-"}, `[\w-]{20,}`},
	{[]string{"ya29."}, `(?:\w\.)?[\w-]{20,}`},

	// AWS
	{[]string{"AKIA", "ASIA"}, `[0-9A-Z]{16}\b`},
	{[]string{"bedrock-api-key-"}, `[A-Za-z0-9+/]{60,}={0,2}`},
}

var (
	tokens = regexp.MustCompile(anyForm())
	// words matches ordinary names that begin like a key, such as ASIAPACIFICSOUTHEAST or glagent-production-europe-1.
	words = regexp.MustCompile(`^(?:ASIA(?:[A-Z]|20\d\d)+|(?:glagent|glrt|xapp|sk_org)(?:[_-](?:[a-z]+\d?|\d{1,4}))+)$`)
)

func anyForm() string {
	var all []string
	for _, f := range forms {
		all = append(all, `(?:`+strings.ReplaceAll(strings.Join(f.prefixes, "|"), ".", `\.`)+`)`+f.rest)
	}
	return `\b(?:` + strings.Join(all, "|") + `)`
}

// ReplaceTokens replaces the credentials in a text that have a known form: JSON Web Tokens, and
// keys of Stripe, GitHub, GitLab, Slack, Google and AWS.
func ReplaceTokens(text string, replace func(token string) string) string {
	if len(text) < shortestToken || !containsPrefix(text) {
		return text // much faster than the expression
	}
	return tokens.ReplaceAllStringFunc(text, func(token string) string {
		if words.MatchString(token) {
			return token
		}
		return replace(token)
	})
}

// HideTokens puts an ellipsis in place of what ReplaceTokens finds.
func HideTokens(text string) string { return ReplaceTokens(text, func(string) string { return "…" }) }

// containsPrefix reports whether a word of the text begins like a token.
func containsPrefix(text string) bool {
	for i := range len(text) {
		prefixes := prefixesByInitial[text[i]]
		if len(prefixes) == 0 || i > 0 && syntax.IsWordChar(rune(text[i-1])) {
			continue
		}
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text[i:], prefix) }) {
			return true
		}
	}
	return false
}

//nolint:gochecknoglobals // immutable table
var prefixesByInitial = func() (all [256][]string) {
	for _, f := range forms {
		for _, prefix := range f.prefixes {
			all[prefix[0]] = append(all[prefix[0]], prefix)
		}
	}
	return all
}()
