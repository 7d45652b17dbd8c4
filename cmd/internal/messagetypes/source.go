package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// modulePrefix begins the import path of each package of this repository.
const modulePrefix = "focus/"

// source finds the declarations of Go types. It parses a package when one of its types is first wanted.
//
// A type is named by the folder of its package and its own name, such as "env/python.frame". A type of another
// module has its import path in place of the folder.
type source struct {
	root     string
	packages map[string]map[string]*declaration
}

// declaration is a named type of this repository.
type declaration struct {
	spec    *ast.TypeSpec
	scope   scope
	methods []string
}

// scope tells what the names in a type expression mean.
type scope struct {
	folder  string
	imports []*ast.ImportSpec
	// arguments has the type for each parameter of a generic type.
	arguments map[string]goType
}

// goType is a type expression with the place where it is written.
type goType struct {
	expr  ast.Expr
	scope scope
}

func newSource(root string) *source {
	return &source{root: root, packages: map[string]map[string]*declaration{}}
}

// find returns the declaration of a type, or nil if the repository has none.
func (s *source) find(name string) (*declaration, error) {
	folder, local := splitName(name)
	if s.packages[folder] == nil {
		declared, err := s.parse(folder)
		if err != nil {
			return nil, err
		}
		s.packages[folder] = declared
	}
	return s.packages[folder][local], nil
}

func splitName(name string) (folder, local string) {
	dot := strings.LastIndexByte(name, '.')
	return name[:max(dot, 0)], name[dot+1:]
}

// parse returns the types of a package by their names.
func (s *source) parse(folder string) (map[string]*declaration, error) {
	paths, err := filepath.Glob(filepath.Join(s.root, folder, "*.go"))
	if err != nil {
		return nil, err
	}
	declared := map[string]*declaration{}
	methods := map[string][]string{}
	for _, one := range slices.DeleteFunc(paths, isTest) {
		file, err := parser.ParseFile(token.NewFileSet(), one, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		ast.Inspect(file, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.TypeSpec:
				declared[node.Name.Name] = &declaration{spec: node, scope: scope{folder: folder, imports: file.Imports}}
			case *ast.FuncDecl:
				if node.Recv != nil {
					receiver := baseName(node.Recv.List[0].Type)
					methods[receiver] = append(methods[receiver], node.Name.Name)
				}
			case *ast.File, *ast.GenDecl:
				return true
			}
			return false
		})
	}
	for name, d := range declared {
		d.methods = methods[name]
	}
	return declared, nil
}

func isTest(file string) bool { return strings.HasSuffix(file, "_test.go") }

// baseName returns the name of a type without its star, its package and its type arguments.
func baseName(expr ast.Expr) string {
	switch e := expr.(type) {
	case *ast.StarExpr:
		return baseName(e.X)
	case *ast.IndexExpr:
		return baseName(e.X)
	case *ast.IndexListExpr:
		return baseName(e.X)
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.Ident:
		return e.Name
	}
	return ""
}

// nameOf returns the full name of the type that an expression such as rollout.Message means.
func (s scope) nameOf(e *ast.SelectorExpr) (string, error) {
	pkg := baseName(e.X)
	for _, spec := range s.imports {
		imported := strings.Trim(spec.Path.Value, `"`)
		name := strings.TrimPrefix(path.Base(imported), "go-") // such as github.com/goccy/go-json
		if spec.Name != nil {
			name = spec.Name.Name
		}
		if name == pkg {
			return strings.TrimPrefix(imported, modulePrefix) + "." + e.Sel.Name, nil
		}
	}
	return "", fmt.Errorf("no import of %s is named %s", s.folder, pkg)
}

// inner returns a part of the expression, such as the element of a slice.
func (t goType) inner(expr ast.Expr) goType { return goType{expr, t.scope} }

// resolved is a type without its names and aliases.
type resolved struct {
	// goType is the struct, slice, map, pointer or basic type. It is empty for a type of another module.
	goType
	// name is the first declared name on the way, with its type argument. It is empty for a type without a name.
	name string
	// methods are the names of the methods that the type itself declares.
	methods []string
}

// resolve follows the names in a type to its definition.
func (s *source) resolve(t goType) (resolved, error) {
	switch e := t.expr.(type) {
	case *ast.Ident:
		if argument, ok := t.scope.arguments[e.Name]; ok {
			return s.resolve(argument)
		}
		if _, isBasic := basicTypes[e.Name]; isBasic {
			return resolved{goType: t}, nil
		}
		return s.resolveName(t.scope.folder+"."+e.Name, nil)
	case *ast.SelectorExpr:
		name, err := t.scope.nameOf(e)
		if err != nil {
			return resolved{}, err
		}
		return s.resolveName(name, nil)
	case *ast.IndexExpr:
		argument := t.inner(e.Index)
		return s.resolveName(t.scope.folder+"."+baseName(e.X), &argument)
	}
	return resolved{goType: t}, nil
}

// resolveName is [source.resolve] for a declared type. A generic type can have one argument.
func (s *source) resolveName(name string, argument *goType) (resolved, error) {
	d, err := s.find(name)
	if err != nil || d == nil {
		return resolved{name: name}, err
	}
	definition := goType{d.spec.Type, d.scope}
	if argument != nil {
		definition.scope.arguments = map[string]goType{d.spec.TypeParams.List[0].Names[0].Name: *argument}
		name += "[" + types.ExprString(argument.expr) + "]"
	}
	r, err := s.resolve(definition)
	if isAlias := d.spec.Assign.IsValid(); !isAlias {
		r.name = name
		r.methods = d.methods
	}
	return r, err
}
