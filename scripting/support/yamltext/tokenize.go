package yamltext

import (
	"unicode/utf8"

	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/token"
)

// Tokenize returns the tokens of a YAML text for the library's parser.
//
// In { backends: [app:8080] }, the library reads app:8080 as a mapping of app to 8080
// (https://github.com/goccy/go-yaml/issues/832). In YAML a colon separates a key from its value
// only before a space, or after a key in quotes (YAML 1.2.2, 7.3.3), so Tokenize joins these tokens
// to one scalar. It does so only for the items of a list: as a key, { type:http } is accepted like
// { type: http }, as before.
func Tokenize(text string) token.Tokens {
	var (
		joined   token.Tokens
		brackets []token.Type // open { and [
	)
	tokens := lexer.Tokenize(text)
	for i := 0; i < len(tokens); i++ {
		t := tokens[i]
		switch t.Type {
		case token.MappingStartType, token.SequenceStartType:
			brackets = append(brackets, t.Type)
		case token.MappingEndType, token.SequenceEndType:
			brackets = brackets[:max(0, len(brackets)-1)]
		}
		if len(brackets) > 0 && brackets[len(brackets)-1] == token.SequenceStartType {
			if n := scalarLength(tokens, i); n > 1 {
				t = join(tokens[i : i+n])
				i += n - 1
			}
		}
		joined.Add(t)
	}
	return joined
}

// scalarLength returns the number of tokens from i on that belong to one plain scalar.
func scalarLength(tokens token.Tokens, i int) int {
	startsItem := i > 0 && (tokens[i-1].Type == token.SequenceStartType || tokens[i-1].Type == token.CollectEntryType)
	if !isPlain(tokens[i]) && (tokens[i].Type != token.MappingValueType || !startsItem) {
		return 0
	}
	end := i + 1
	for end < len(tokens) && adjacent(tokens[end-1], tokens[end]) && (isPlain(tokens[end]) || tokens[end].Type == token.MappingValueType) {
		end++
	}
	if tokens[end-1].Type == token.MappingValueType {
		end-- // a colon at the end separates a key from its value
	}
	return end - i
}

// isPlain reports whether a token is a scalar without quotes.
func isPlain(t *token.Token) bool {
	switch t.Type {
	case token.StringType, token.IntegerType, token.FloatType, token.BoolType, token.NullType,
		token.BinaryIntegerType, token.OctetIntegerType, token.HexIntegerType, token.InfinityType, token.NanType:
		return true
	}
	return false
}

// adjacent reports whether there is nothing between two tokens.
func adjacent(a, b *token.Token) bool {
	return a.Position.Line == b.Position.Line && a.Position.Column+utf8.RuneCountInString(a.Value) == b.Position.Column
}

func join(tokens token.Tokens) *token.Token {
	var value, origin string
	for _, t := range tokens {
		value += t.Value
		origin += t.Origin
	}
	return token.String(value, origin, tokens[0].Position)
}
