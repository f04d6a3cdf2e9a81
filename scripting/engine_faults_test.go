package scripting

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dop251/goja"
)

// An engineFault is a fault of goja for which the product has a workaround.
type engineFault struct{ workaround, expression, inNode string }

// engineFaults lists all such faults. The limits of built-in functions, and regular expressions, replace parts of
// the engine for another reason: it cannot interrupt them. builtin.checkOctal is such a limit.
func engineFaults() []engineFault {
	return []engineFault{
		{"rewrite.expandChains", "(none => [1, none?.f(...[]), 2])()", "[1,null,2]"},
		{"rewrite.expandChains", "(none => [1, none?.f()(), 2])()", "[1,null,2]"},
		{"rewrite.expandChains", "(none => [1, (none?.f)?.(), 2])()", "[1,null,2]"},
		{"builtin.limitSort, for -0", "[...'abc'].sort(() => -0)", `["a","b","c"]`},
		{"builtin.watchCallback, for nil", "Array.from({ length: 1 }, Object)", "[{}]"},
		{"builtin.limitJSON, for the indent", "JSON.stringify([1], null, 'é').length", "6"},
		{"builtin.limitErrorText", "(e => { let n = 0; e.message = { toString: Error.prototype.toString, get message() { return n++ < 1e3 ? this : '' } }; return throws(() => String(e)) })(new Error())", `"RangeError"`},
		{"builtin.installDateParse", "[Date.parse('1704412800'), Date.parse('+4915112345678')]", "[null,null]"},
		{"builtin.installDateParse", "new Date('2024-01-05t10:00:00z')", `"2024-01-05T10:00:00.000Z"`},
		{"builtin.installCaptureStackTrace", "(o => (Error.captureStackTrace(o), typeof o.stack))({})", `"string"`},
		{"builtin.installIntl", "[(1234.5).toLocaleString(), typeof Intl]", `["1,234.5","object"]`},
	}
}

const defineThrows = "const throws = (f) => { try { f(); return 'no exception' } catch (e) { return e.name } };"

func TestWorkaroundsGiveTheResultsOfNode(t *testing.T) {
	for _, fault := range engineFaults() {
		expectValues(t, defineThrows, [][2]string{{fault.expression, fault.inNode}})
	}
}

func TestEveryWorkaroundIsStillNeeded(t *testing.T) {
	for _, fault := range engineFaults() {
		if inPlainEngine(fault.expression) == fault.inNode {
			t.Errorf("goja now gives the right result for %s: remove %s", fault.expression, fault.workaround)
		}
	}
	if inPlainEngine("[] instanceof new Proxy(Array, {})") == "true" {
		t.Error("goja's instanceof now sees through a proxy: remove that part of builtin.beforeConstructor")
	}
}

// inPlainEngine returns the JSON of an expression, or what went wrong.
func inPlainEngine(expression string) (result string) {
	defer func() {
		if x := recover(); x != nil {
			result = fmt.Sprint(x)
		}
	}()
	js := goja.New()
	js.SetMaxCallStackSize(maxCallStack)
	value, err := js.RunString(defineThrows + "JSON.stringify(" + expression + ")")
	return strings.TrimSuffix(fmt.Sprint(value, " ", err), " <nil>")
}
