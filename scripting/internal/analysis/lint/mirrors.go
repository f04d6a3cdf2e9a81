package lint

import (
	"fmt"
	"slices"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/engine/srcfile"
	"outrider/scripting/support/fieldpath"
)

// checkMirrors refuses a malformed path in mirror.ignore, which would fail the requests that are only to be
// copied. It also finds the clusters of mirrors that stand in a variable, as they usually do.
func (c *literalCollector) checkMirrors(s *srcfile.File) error {
	for _, mirror := range findMirrors(c.body) {
		for key, value := range namedProperties(mirror) {
			if name, ok := value.(*ast.StringLiteral); ok && key.Value == "cluster" && !c.has(name) {
				c.collectTargets(name)
			}
			if list, ok := value.(*ast.ArrayLiteral); ok && key.Value == "ignore" {
				if err := checkPaths(s, list); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (c *literalCollector) has(name *ast.StringLiteral) bool {
	return slices.ContainsFunc(c.found, func(l Literal) bool { return l.At == name.Idx })
}

// findMirrors returns what properties with the name mirror may hold. It follows choices, and variables of the top level.
func findMirrors(body []ast.Statement) (all []ast.Expression) {
	var add func(ast.Expression)
	add = func(e ast.Expression) {
		if name, ok := e.(*ast.Identifier); ok {
			e, _ = findDeclaration(body, name.Name.String())
		}
		if !slices.Contains(all, e) {
			all = append(all, e)
			for _, branch := range branchesOf(e) {
				add(branch)
			}
		}
	}
	srcfile.Walk(body, func(node any) bool {
		object, ok := node.(*ast.ObjectLiteral)
		if !ok || !slices.ContainsFunc(object.Value, decidesBy) {
			return true
		}
		for _, property := range object.Value {
			if short, ok := property.(*ast.PropertyShort); ok && short.Name.Name == "mirror" {
				add(&short.Name)
			} else if keyed, ok := property.(*ast.PropertyKeyed); ok && isKey(keyed.Key, "mirror") {
				add(keyed.Value)
			}
		}
		return true
	})
	return all
}

func checkPaths(s *srcfile.File, list *ast.ArrayLiteral) error {
	for _, item := range list.Value {
		text, ok := item.(*ast.StringLiteral)
		if !ok {
			continue
		}
		if _, err := fieldpath.Parse(text.Value.String()); err != nil {
			return s.ErrorAt(s.At(text.Idx), fmt.Sprintf("mirror.ignore has the malformed path %q; %v", text.Value.String(), err))
		}
	}
	return nil
}
