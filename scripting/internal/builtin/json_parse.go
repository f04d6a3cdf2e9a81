package builtin

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/dop251/goja"

	"outrider/scripting/internal/chars"
	"outrider/scripting/internal/jsvalue"
)

// parseJSON is JSON.parse with checkpoints. A client's megabyte can become a hundred megabytes of objects.
func (r *Realm) parseJSON(call goja.FunctionCall) goja.Value {
	argument := r.asText(call.Argument(0))
	r.checkSize(float64(argument.Length()), maxText, "the text of JSON.parse()")
	text := argument.String()
	r.checkSize(float64(chars.JSONDepth(text)), chars.MaxNesting, "the nesting of JSON.parse()")
	if bytes := []byte(text); !json.Valid(bytes) {
		r.throwSyntax(json.Unmarshal(bytes, new(json.RawMessage)))
	}
	value := (&jsonReader{r, text}).value()
	reviver, ok := goja.AssertFunction(call.Argument(1))
	if !ok {
		return value
	}
	root := r.JS.NewObject()
	createProperty(root, "", value)
	return r.revive(reviver, root, "", 0)
}

// A jsonReader creates the values of a valid JSON text.
type jsonReader struct {
	*Realm
	rest string
}

func (r *jsonReader) value() goja.Value {
	r.host.Poll()
	switch {
	case r.take("{"):
		object := r.JS.NewObject()
		for !r.take("}") {
			createProperty(object, r.text(), r.value())
		}
		return object
	case r.take("["):
		var items []any
		for !r.take("]") {
			items = append(items, r.value())
		}
		return r.JS.NewArray(items...)
	case r.take("null"):
		return goja.Null()
	case r.take("true"):
		return r.jsTrue
	case r.take("false"):
		return r.jsFalse
	case r.rest[0] == '"':
		return r.Text(r.text())
	}
	after := strings.TrimLeft(r.rest, "0123456789+-.eE")
	number, _ := strconv.ParseFloat(r.rest[:len(r.rest)-len(after)], 64) // too large a number is infinite
	r.rest = after
	return r.JS.ToValue(number)
}

// take skips white space and separators, and then a token if it comes next. It reports whether it did.
func (r *jsonReader) take(token string) (found bool) {
	for r.rest[0] <= ' ' || r.rest[0] == ',' || r.rest[0] == ':' {
		r.rest = r.rest[1:]
	}
	r.rest, found = strings.CutPrefix(r.rest, token)
	return found
}

func (r *jsonReader) text() string {
	end := jsvalue.ClosingQuote(r.rest, 0)
	quoted := r.rest[:end+1]
	r.rest = r.rest[end+1:]
	if !strings.Contains(quoted, `\`) {
		return strings.Clone(quoted[1:end]) // a script may keep it for longer than the whole text
	}
	var text string
	jsvalue.Must(json.Unmarshal([]byte(quoted), &text))
	return text
}

// revive is InternalizeJSONProperty (ECMA-262, section 25.5.1.1).
func (r *Realm) revive(reviver goja.Callable, holder *goja.Object, key string, depth float64) goja.Value {
	r.host.Poll()
	r.checkSize(depth, chars.MaxNesting, "the nesting of JSON.parse()") // the reviver can add a cycle
	value := holder.Get(key)
	if value == nil {
		value = goja.Undefined()
	}
	if object, ok := value.(*goja.Object); ok {
		for _, inner := range object.Keys() {
			if revived := r.revive(reviver, object, inner, depth+1); goja.IsUndefined(revived) {
				_ = object.Delete(inner) // see createProperty
			} else {
				createProperty(object, inner, revived)
			}
		}
	}
	return invoke(reviver, holder, r.Text(key), value)
}

// createProperty also works for the key __proto__. It does nothing if a reviver has frozen the object.
func createProperty(object *goja.Object, key string, value goja.Value) {
	_ = object.DefineDataProperty(key, value, goja.FLAG_TRUE, goja.FLAG_TRUE, goja.FLAG_TRUE)
}
