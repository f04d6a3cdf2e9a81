package flow

import "slices"

// hostProperty returns a property of a value that is no Container; name is "" if it is computed.
func hostProperty(of Value, name string) Value {
	switch of.Kind {
	case Env:
		return Value{Kind: Variable, Name: name}
	case MaybeEnv:
		return Value{Kind: Variable}
	case Variable, Defined:
		return of
	case Lookup:
		return Value{Kind: UndefinedIfAbsent}
	case CleanPathPart:
		return of
	case Fixed, Literal:
		if name != "" {
			return Value{Kind: Fixed}
		}
	}
	return Value{Kind: hostProperties[hostMember{of.Kind, name}]}
}

type hostMember struct {
	of   Kind
	name string
}

//nolint:gochecknoglobals // immutable table
var hostProperties = map[hostMember]Kind{
	{Request, "method"}: Method, {Request, "host"}: Host, {Request, "ip"}: IP, {Request, "path"}: Path, {Request, "cleanPath"}: CleanPath,
	{Request, "url"}: URL, {Request, "origin"}: Origin, {Request, "listener"}: Listener, {Request, "headers"}: Lookup, {Request, "query"}: Lookup, {Request, "cookies"}: Lookup, {Reply, "headers"}: Lookup,
	{Context, "env"}: Env, {Context, "data"}: Fixed, {Context, "now"}: Fixed, {Unknown, "env"}: MaybeEnv,
}

// hostResult returns the kind of the result of a method of a value that is no Container; Unknown if it
// has no kind of its own.
func hostResult(of Kind, method string) Kind {
	switch {
	case of == Lookup && method == "get", of == Request && method == "token":
		return NullIfAbsent
	case of == Context && method == "ask":
		return Reply
	case of == Promise:
		return Promise
	case of == Host && method == "toLowerCase":
		return Host
	case of == Path && method == "toLowerCase":
		return LowerPath
	case (of == CleanPath || of == CleanPathPart) && slices.Contains([]string{"toLowerCase", "toUpperCase", "slice", "substring", "split", "at"}, method):
		return CleanPathPart
	}
	return Unknown
}
