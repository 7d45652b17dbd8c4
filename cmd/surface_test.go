package cmd

import (
	"go/ast"
	goparser "go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A user must find the few names that the manual teaches. A name that only focus needs belongs in an internal folder.
func TestTheLibraryExportsFewNames(t *testing.T) {
	count := 0
	for folder, listed := range packages(t) {
		if listed.Name == "main" || slices.Contains(strings.Split(folder, "/"), "internal") {
			continue
		}
		for _, name := range listed.GoFiles {
			file, err := goparser.ParseFile(token.NewFileSet(), filepath.Join("..", folder, name), nil, goparser.SkipObjectResolution)
			require.NoError(t, err)
			for _, declared := range topLevelNames(file) {
				if declared.IsExported() {
					count++
				}
			}
		}
	}
	t.Log("exported top-level names:", count)
	assert.LessOrEqual(t, count, 1000)
}

// topLevelNames returns the functions, types, constants and variables of a file, without methods.
func topLevelNames(file *ast.File) (names []*ast.Ident) {
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.File, *ast.GenDecl:
			return true
		case *ast.FuncDecl:
			if node.Recv == nil {
				names = append(names, node.Name)
			}
		case *ast.TypeSpec:
			names = append(names, node.Name)
		case *ast.ValueSpec:
			names = append(names, node.Names...)
		}
		return false
	})
	return names
}

// A program that only reads runs should not compile the readers of task files.
func TestDatasetImportsFewPackages(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "../dataset").Output()
	require.NoError(t, err)
	assert.LessOrEqual(t, len(strings.Fields(string(out))), 260)
}
