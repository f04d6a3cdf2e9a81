package flow

import "github.com/dop251/goja/ast"

// class returns the cell of a class. One container stands for it and for all its instances, and those of
// its ancestors count as its own.
func (g *Graph) class(e *ast.ClassLiteral) *cell {
	c, own := g.newContainer(e)
	this := g.names.this[e]
	g.flow(own, this)
	if e.SuperClass != nil {
		g.flow(g.cellOf(e.SuperClass), this)
	}
	for _, element := range e.Body {
		switch m := element.(type) {
		case *ast.FieldDefinition:
			g.store(this, keyOf(m.Key), g.cellOf(m.Initializer))
		case *ast.MethodDefinition:
			g.property(c, keyOf(m.Key)).declared = true
			g.store(this, keyOf(m.Key), g.bind(m.Kind, m.Body, this))
		}
	}
	return this
}

// bind returns the cell of a property of an object or a class. A function in it gets that owner as this.
func (g *Graph) bind(kind ast.PropertyKind, value ast.Expression, owner *cell) *cell {
	g.watch(g.cellOf(value), func(v Value) {
		if this := g.names.this[v.Node]; v.Kind == Function && this != nil {
			g.flow(owner, this)
		}
	})
	if kind != ast.PropertyKindGet && kind != ast.PropertyKindSet {
		return g.cellOf(value)
	}
	result := g.constant(Unknown)
	g.flow(g.functionOf(value).results, result)
	return result
}

// instantiate passes arguments to the constructors of a class, and returns the cell of the instance.
func (g *Graph) instantiate(class *cell, arguments []*cell) *cell {
	result := new(cell)
	g.watch(class, func(v Value) {
		if v.Kind != Container {
			g.escape(arguments)
			g.flow(g.mix(arguments...), result)
			return
		}
		g.add(result, v)
		g.watch(g.property(g.containers[v.Node], "constructor"), func(constructor Value) {
			if constructor.Kind == Function {
				g.invoke(constructor, arguments)
			}
		})
	})
	return result
}
