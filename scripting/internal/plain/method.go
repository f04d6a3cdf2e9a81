package plain

import (
	"math"
	"regexp"
	"slices"
	"strings"

	"outrider/scripting/internal/chars"
	"outrider/scripting/internal/input"
	"outrider/scripting/internal/jsvalue"
)

// methods are all methods that invoke knows.
//
//nolint:gochecknoglobals // immutable table
var methods = []string{
	"get", "has", "getAll", "hash", input.TokenMethod, "test", "exec", "startsWith", "endsWith", "includes", "indexOf", "slice", "split", "toLowerCase", "toUpperCase", "trim",
}

func (c *call) invoke(v value, name string, arguments [2]value, count int) value {
	switch v.Kind {
	case jsvalue.KindLookup:
		return c.lookUp(v.Ref.(input.Lookup), name, arguments[0].RequireText())
	case jsvalue.KindHost:
		if v.Text == "req" && name == input.TokenMethod && count == 1 {
			return c.token(arguments[0].RequireText())
		}
		if v.Text == "ctx" && name == "hash" {
			return jsvalue.Number(chars.Hash(arguments[0].RequireText()))
		}
	case jsvalue.KindPrefixMap:
		if m := v.Ref.(*prefixMap); name == "get" {
			if i := m.Longest(arguments[0].RequireText()); i >= 0 {
				return m.values[i]
			}
			return value{}
		}
	case jsvalue.KindMap:
		found, present := v.Ref.(*jsvalue.Object).Get(arguments[0].RequireText())
		if name == "has" {
			return jsvalue.Boolean(present)
		}
		if name == "get" && v.Text == "Map" {
			return found
		}
	case jsvalue.KindRegexp:
		return match(v.Ref.(*regexp.Regexp), name, arguments[0].RequireASCII())
	case jsvalue.KindList:
		if count == 1 {
			return searchList(v.Ref.(*jsvalue.List), name, arguments[0])
		}
	case jsvalue.KindText:
		return textMethod(v, name, arguments, count)
	}
	return jsvalue.LeaveToEngine()
}

func match(r *regexp.Regexp, method, s string) value {
	switch method {
	case "test":
		return jsvalue.Boolean(r.MatchString(s))
	case "exec":
		found := r.FindStringSubmatchIndex(s)
		if found == nil {
			return value{Kind: jsvalue.KindNull}
		}
		groups := new(jsvalue.List)
		for i := 0; i < len(found); i += 2 {
			group := value{}
			if found[i] >= 0 {
				group = jsvalue.Text(s[found[i]:found[i+1]])
			}
			groups.Items = append(groups.Items, group)
		}
		return value{Kind: jsvalue.KindList, Ref: groups}
	}
	return jsvalue.LeaveToEngine()
}

func searchList(l *jsvalue.List, method string, wanted value) value {
	at := slices.IndexFunc(l.Items, func(v value) bool { return v.Equals(wanted) })
	switch method {
	case "includes":
		return jsvalue.Boolean(at >= 0 || wanted.IsNaN() && slices.ContainsFunc(l.Items, value.IsNaN))
	case "indexOf":
		return jsvalue.Number(float64(at))
	}
	return jsvalue.LeaveToEngine()
}

func textMethod(v value, method string, arguments [2]value, count int) value {
	if count == 1 && arguments[0].Kind == jsvalue.KindText {
		switch other := arguments[0].Text; method {
		case "startsWith":
			return jsvalue.Boolean(strings.HasPrefix(v.Text, other))
		case "endsWith":
			return jsvalue.Boolean(strings.HasSuffix(v.Text, other))
		case "includes":
			return jsvalue.Boolean(strings.Contains(v.Text, other))
		case "indexOf":
			return jsvalue.Number(float64(strings.Index(v.RequireASCII(), other)))
		case "split":
			if other == "" {
				jsvalue.LeaveToEngine()
			}
			parts := new(jsvalue.List)
			for part := range strings.SplitSeq(v.Text, other) {
				parts.Items = append(parts.Items, value{Kind: jsvalue.KindText, Text: part})
			}
			return value{Kind: jsvalue.KindList, Ref: parts}
		}
	}
	switch {
	case method == "slice" && count > 0:
		return slice(v.RequireASCII(), arguments, count)
	case count > 0:
	case method == "toLowerCase":
		return value{Kind: jsvalue.KindText, Text: strings.ToLower(v.RequireASCII())}
	case method == "toUpperCase":
		return value{Kind: jsvalue.KindText, Text: strings.ToUpper(v.RequireASCII())}
	case method == "trim":
		return value{Kind: jsvalue.KindText, Text: strings.TrimSpace(v.RequireASCII())}
	}
	return jsvalue.LeaveToEngine()
}

func slice(s string, arguments [2]value, count int) value {
	position := func(v value) int {
		n := math.Trunc(numeric(v))
		if math.IsNaN(n) {
			jsvalue.LeaveToEngine()
		}
		if n < 0 {
			n += float64(len(s))
		}
		return int(max(0, min(n, float64(len(s)))))
	}
	from, to := position(arguments[0]), len(s)
	if count == 2 {
		to = position(arguments[1])
	}
	return value{Kind: jsvalue.KindText, Text: s[from:max(from, to)]}
}
