package builtin

import (
	"strings"

	"github.com/dop251/goja"
	"github.com/nlnwa/whatwg-url/url"

	"outrider/scripting/internal/chars"
	"outrider/scripting/internal/jsvalue"
)

// parseURL implements host.parseURL: it returns the parts of a URL, or null if it is
// invalid.
func (r *Realm) parseURL(call goja.FunctionCall) goja.Value {
	r.checkSize(float64(call.Argument(0).(goja.String).Length()), maxPattern, "the URL")
	var u *url.Url
	var err error
	if base := call.Argument(1); goja.IsUndefined(base) {
		u, err = url.Parse(call.Argument(0).String())
	} else {
		u, err = url.ParseRef(base.String(), call.Argument(0).String())
	}
	if err != nil {
		return goja.Null()
	}
	return r.urlParts(u)
}

// changeURL implements host.changeURL: it returns the parts of a URL after one of them was
// assigned. An invalid value changes nothing, as in browsers.
func (r *Realm) changeURL(call goja.FunctionCall) goja.Value {
	u, err := url.Parse(call.Argument(0).String())
	jsvalue.Must(err)
	value := call.Argument(2).String()
	switch call.Argument(1).String() {
	case "protocol":
		u.SetProtocol(value)
	case "username":
		u.SetUsername(value)
	case "password":
		u.SetPassword(value)
	case "host":
		u.SetHost(value)
	case "hostname":
		u.SetHostname(value)
	case "port":
		u.SetPort(value)
	case "pathname":
		u.SetPathname(value)
	case "search":
		u.SetSearch(value)
	case "hash":
		u.SetHash(value)
	}
	return r.urlParts(u)
}

func (r *Realm) urlParts(u *url.Url) goja.Value {
	return r.JS.NewArray(u.Href(false), originOf(u), u.Protocol(), u.Username(), u.Password(), u.Host(), u.Hostname(), u.Port(),
		u.Pathname(), u.Search(), u.Hash())
}

// originOf serialises the origin of a URL (WHATWG URL, section 4.7).
func originOf(u *url.Url) string {
	switch u.Protocol() {
	case "http:", "https:", "ws:", "wss:", "ftp:":
		return u.Protocol() + "//" + u.Host()
	case "blob:":
		if inner, err := url.Parse(u.Pathname()); err == nil && strings.HasPrefix(inner.Protocol(), "http") {
			return originOf(inner)
		}
	}
	return "null"
}

// parseQuery implements host.parseQuery: it returns pairs of names and values.
func (r *Realm) parseQuery(call goja.FunctionCall) goja.Value {
	var pairs []any
	for _, p := range chars.AppendQuery(nil, call.Argument(0).String()) {
		pairs = append(pairs, r.JS.NewArray(p.Name, p.Value))
	}
	return r.JS.NewArray(pairs...)
}

// formatQuery implements host.formatQuery: it serialises pairs of names and values.
func (r *Realm) formatQuery(call goja.FunctionCall) goja.Value {
	var pairs [][]string
	jsvalue.Must(r.JS.ExportTo(call.Argument(0), &pairs))
	var b strings.Builder
	for i, p := range pairs {
		if i > 0 {
			b.WriteByte('&')
		}
		chars.EncodeForm(&b, p[0])
		b.WriteByte('=')
		chars.EncodeForm(&b, p[1])
	}
	return r.Text(b.String())
}
