package builtin

import (
	"math/big"

	"github.com/dop251/goja"
	"github.com/dop251/goja/token"
)

// An operation on BigInts cannot be interrupted. At these sizes it takes some tens of milliseconds.
const (
	maxDigits = 1 << 16 // characters of a text that becomes a BigInt
	maxBits   = 1 << 20 // of a power, and by which a number is shifted
)

// limitBigInts limits the functions by which a client's text could become a huge BigInt.
func (r *Realm) limitBigInts() {
	for _, name := range []string{"asIntN", "asUintN"} {
		r.before(r.Global("BigInt"), name, func(call goja.FunctionCall) {
			if len(call.Arguments) > 1 {
				call.Arguments[0] = call.Arguments[0].ToNumber()
				r.checkSize(call.Arguments[0].ToFloat(), maxBits, "the number of bits of a BigInt")
				r.checkDigits(call.Arguments[1])
			}
		})
	}
	r.beforeConstructor("BigInt", func(args []goja.Value) { r.checkDigits(args[0]) })
}

func (r *Realm) checkDigits(v goja.Value) {
	if list, ok := v.(*goja.Object); ok && list.ClassName() == "Array" { // a client's ["1"] counts as "1"
		v = r.asText(list)
	}
	r.reserveItems(textLength(v), maxDigits, pieceBytes, "the text for a BigInt")
}

// checkOperands does the checks of [rewrite.Operands].
func (r *Realm) checkOperands(left, right goja.Value, operator token.Token) {
	switch bigLeft, bigRight := goja.IsBigInt(left), goja.IsBigInt(right); {
	case bigLeft && bigRight:
		r.checkSize(bitsAdded(bigIntOf(left), bigIntOf(right), operator), maxBits, "the number of bits of a BigInt")
	case bigLeft:
		r.checkDigits(right)
	case bigRight:
		r.checkDigits(left)
	}
}

// bitsAdded estimates by how much the result of an operator is longer than its left operand.
func bitsAdded(left, right *big.Int, operator token.Token) float64 {
	count, _ := right.Float64()
	switch operator {
	case token.EXPONENT:
		return float64(max(left.BitLen()-1, 0)) * count
	case token.SHIFT_LEFT:
		return count
	case token.SHIFT_RIGHT:
		return -count
	default:
		return 0
	}
}

func bigIntOf(v goja.Value) *big.Int { return v.Export().(*big.Int) }
