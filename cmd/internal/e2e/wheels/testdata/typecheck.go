// Typecheck reads the output of `go list -deps -json`, and fails if one of the packages has an error of types.
// It finds code that another system cannot compile, for a small part of the cost of a build for that system.
package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"path/filepath"
)

// listed is a package as `go list` prints it.
type listed struct {
	ImportPath, Dir string
	Standard        bool
	GoFiles         []string
	ImportMap       map[string]string
}

// importer gives a package its imports, which `go list -deps` has printed before it.
type importer struct {
	checked map[string]*types.Package
	renamed map[string]string
}

func (i importer) Import(path string) (*types.Package, error) {
	if vendored, ok := i.renamed[path]; ok {
		path = vendored
	}
	if found, ok := i.checked[path]; ok {
		return found, nil
	}
	return nil, fmt.Errorf("%s is not listed", path)
}

func check(p listed, positions *token.FileSet, checked map[string]*types.Package) (*types.Package, error) {
	if p.ImportPath == "unsafe" {
		return types.Unsafe, nil
	}
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	config := types.Config{Importer: importer{checked, p.ImportMap}, IgnoreFuncBodies: p.Standard}
	return config.Check(p.ImportPath, positions, files, nil)
}

func main() {
	log.SetFlags(0)
	positions := token.NewFileSet()
	checked := map[string]*types.Package{}
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var p listed
		if err := input.Decode(&p); err != nil {
			log.Fatal(err)
		}
		result, err := check(p, positions, checked)
		if err != nil {
			log.Fatal(err)
		}
		checked[p.ImportPath] = result
	}
	if len(checked) == 0 {
		log.Fatal("no package is listed")
	}
}
