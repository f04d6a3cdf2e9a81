// Command uncalled prints the methods of exported types that no code of the given packages names, and that implement
// no interface. It ignores tests. It completes deadcode, which takes an exported method for reachable as soon as
// reflection could call it.
package main

import (
	"errors"
	"fmt"
	"go/types"
	"iter"
	"log"
	"os"
	"slices"

	"golang.org/x/tools/go/packages"
)

func main() {
	names, err := uncalled("", os.Args[1:]...)
	if err != nil {
		log.Fatal(err)
	}
	for _, name := range names {
		fmt.Println(name)
	}
}

// uncalled returns those methods in the form "path/of/package.Type.Method".
func uncalled(dir string, patterns ...string) (names []string, err error) {
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.LoadSyntax}, patterns...)
	if err != nil {
		return nil, err
	}
	if packages.PrintErrors(loaded) > 0 || len(loaded) == 0 {
		return nil, errors.New("the packages do not compile, or there are none")
	}
	u := uses{named: make(map[*types.Func]bool), required: make(map[string][]*types.Func)}
	for _, p := range loaded {
		u.add(p)
	}
	for _, p := range loaded {
		for t := range namedTypes(p.Types) {
			for m := range t.Methods() {
				if t.Obj().Exported() && !u.needs(m) { // a template may call those of other types
					names = append(names, p.PkgPath+"."+t.Obj().Name()+"."+m.Name())
				}
			}
		}
	}
	return names, nil
}

// uses holds what can lead to a method.
type uses struct {
	named    map[*types.Func]bool
	required map[string][]*types.Func // the methods of interfaces, by name
}

func (u uses) add(p *packages.Package) {
	for _, object := range p.TypesInfo.Uses {
		if f, ok := object.(*types.Func); ok {
			u.named[f.Origin()] = true
		}
	}
	for _, expression := range p.TypesInfo.Types {
		u.require(expression.Type)
	}
	for _, imported := range p.Types.Imports() {
		for t := range namedTypes(imported) {
			u.require(t)
		}
	}
}

func (u uses) require(t types.Type) {
	if i, ok := t.Underlying().(*types.Interface); ok {
		for m := range i.Methods() {
			if !slices.Contains(u.required[m.Name()], m) {
				u.required[m.Name()] = append(u.required[m.Name()], m)
			}
		}
	}
}

func (u uses) needs(m *types.Func) bool {
	hasSignature := func(of *types.Func) bool { return types.Identical(of.Type(), m.Type()) }
	implicit := slices.Contains([]string{"Unwrap", "Is", "MarshalText"}, m.Name()) // errors and json look for these
	return u.named[m] || implicit || slices.ContainsFunc(u.required[m.Name()], hasSignature)
}

func namedTypes(p *types.Package) iter.Seq[*types.Named] {
	return func(yield func(*types.Named) bool) {
		for _, name := range p.Scope().Names() {
			if declared, ok := p.Scope().Lookup(name).(*types.TypeName); ok {
				if t, ok := declared.Type().(*types.Named); ok && !yield(t) {
					return
				}
			}
		}
	}
}
