package flow

import (
	"net/http"
	"strconv"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/token"
)

// maxSimilarRows is the number of constant rows of one shape that the analysis follows. A cell tells fewer values
// apart, so more rows would take memory, and add nothing but the names of an object's properties. Those count as unknown.
const maxSimilarRows = 4 * maxLiterals

// sample returns the elements or properties of a literal, without the constant ones beyond maxSimilarRows.
func sample[Row ast.Node](rows []Row) []Row {
	if len(rows) <= maxSimilarRows {
		return rows
	}
	var kept []Row
	var shape shape
	counts := make(map[string]int)
	for _, row := range rows {
		value := ast.Node(row)
		if p, ok := value.(*ast.PropertyKeyed); ok && keyOf(p.Key) != "" {
			value = p.Value
		}
		if shape = shape[:0]; shape.add(value) {
			if counts[string(shape)] == maxSimilarRows {
				continue
			}
			counts[string(shape)]++
		}
		kept = append(kept, row)
	}
	return kept
}

// A shape describes a constant by its keys, the types of its values, and the numbers that may be a status.
type shape []byte

// add describes a node, and reports whether that is constant.
func (s *shape) add(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.StringLiteral:
		*s = append(*s, 's')
	case *ast.RegExpLiteral:
		*s = append(*s, 'r')
	case *ast.BooleanLiteral, *ast.NullLiteral:
		*s = append(*s, 'b')
	case *ast.NumberLiteral:
		*s = strconv.AppendInt(append(*s, 'n'), int64(statusClass(n)), 10)
	case *ast.UnaryExpression:
		return n.Operator == token.MINUS && s.add(n.Operand)
	case *ast.PropertyKeyed:
		*s = strconv.AppendQuote(*s, keyOf(n.Key))
		return keyOf(n.Key) != "" && s.add(n.Value)
	case *ast.ArrayLiteral:
		return addRows(s, '[', n.Value)
	case *ast.ObjectLiteral:
		return addRows(s, '{', n.Value)
	default:
		return false
	}
	return true
}

// statusClass returns 401 and 403 as they are, the first digit of another status, and 0 for other numbers.
func statusClass(n *ast.NumberLiteral) int {
	status := Value{Node: n}.Status()
	if status == http.StatusUnauthorized || status == http.StatusForbidden {
		return status
	}
	return status / 100
}

func addRows[Row ast.Node](s *shape, bracket byte, rows []Row) bool {
	*s = append(*s, bracket)
	for _, row := range rows {
		if !s.add(row) {
			return false
		}
	}
	*s = append(*s, ';')
	return true
}
