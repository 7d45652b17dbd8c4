package job

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// eachSourceFile parses the files of this package, without its tests.
func eachSourceFile(t *testing.T, use func(*token.FileSet, *ast.File)) {
	names, err := filepath.Glob("*.go")
	require.NoError(t, err)
	require.Contains(t, names, "plan.go")
	files := token.NewFileSet()
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(files, name, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		use(files, f)
	}
}

func TestJobImportsNoEnvironmentRewardOrPlayer(t *testing.T) {
	// env/python is the host of all Python code, and env/reward has the type of all rewards.
	shared := []string{"focus/env/python", "focus/env/reward"}
	eachSourceFile(t, func(files *token.FileSet, f *ast.File) {
		for _, spec := range f.Imports {
			path, err := strconv.Unquote(spec.Path.Value)
			require.NoError(t, err)
			isKind := strings.HasPrefix(path, "focus/env/") && !slices.Contains(shared, path) ||
				path == "focus/internal/task/codetask" || path == "focus/cmd/internal/program"
			assert.False(t, isKind, "%s imports %s: let the kind state an ability", files.Position(spec.Pos()), path)
		}
	})
}

func TestJobComparesNoKindWithAName(t *testing.T) {
	// The kinds that stand for an absent section belong to this package. KindProbe is a kind of row.
	allowed := []string{`""`, "noEnv", "agentLoop", "wholeContext", "selfKind", "KindProbe", "Kind", "Name"}
	isKind := func(e ast.Expr) bool {
		s, ok := e.(*ast.SelectorExpr)
		return ok && (s.Sel.Name == "Kind" || s.Sel.Name == "Name")
	}
	isAllowed := func(e ast.Expr) bool {
		switch e := e.(type) {
		case *ast.BasicLit:
			return slices.Contains(allowed, e.Value)
		case *ast.Ident:
			return slices.Contains(allowed, e.Name)
		case *ast.SelectorExpr:
			return slices.Contains(allowed, e.Sel.Name)
		}
		return false
	}
	eachSourceFile(t, func(files *token.FileSet, f *ast.File) {
		ast.Inspect(f, func(n ast.Node) bool {
			byName := false
			switch n := n.(type) {
			case *ast.BinaryExpr:
				compares := n.Op == token.EQL || n.Op == token.NEQ
				byName = compares && (isKind(n.X) && !isAllowed(n.Y) || isKind(n.Y) && !isAllowed(n.X))
			case *ast.SwitchStmt:
				byName = isKind(n.Tag)
			case *ast.CallExpr:
				called, ok := n.Fun.(*ast.SelectorExpr)
				searches := ok && slices.Contains([]string{"Contains", "Index", "HasPrefix", "HasSuffix"}, called.Sel.Name)
				byName = searches && slices.ContainsFunc(n.Args, isKind)
			}
			if byName {
				t.Errorf("%s tests for a kind by its name: let the kind state an ability", files.Position(n.Pos()))
			}
			return true
		})
	})
}
