package cmd

import (
	"go/ast"
	goparser "go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// contextValues has each use of context.WithValue outside tests, with its reason. A value that is missing from a
// context does nothing, and nobody notices. So what belongs to a job or a verdict is an argument or a field.
var contextValues = map[string]string{
	"policy/origin.go WithOrigin":                   "one request; WithOrigin and Policy.Generate are public",
	"internal/turn/content/sampled.go WithSampled":  "one step; the public Env.Step takes only the action",
	"env/remote/shown.go withStep":                  "one step; the public remote.Shown takes only a context and a text",
	"internal/fault/throttle/throttle.go withScope": "one run of the engine, or one try in it; rewards and environments outlive it, and their public methods get only a context",
	"internal/host/account/clock.go With":           "one expansion or group; it reaches code behind a public Player, Env or Policy, and decides no row",
	"internal/fault/secret/set.go With":             "users' tools and rewards are built without the job, and their public methods get only a context",
	"internal/fault/blame/await.go withScope":       "users build clients and tools without the job, and a call before its start must neither wait nor count on another try",
}

func TestOnlyListedValuesTravelInAContext(t *testing.T) {
	var found []string
	root := os.DirFS("..")
	require.NoError(t, fs.WalkDir(root, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(root, name)
		if err == nil && strings.Contains(string(source), "WithValue") {
			found = append(found, usesOfWithValue(t, name, source)...)
		}
		return err
	}))
	assert.ElementsMatch(t, slices.Collect(maps.Keys(contextValues)), found)
	assert.LessOrEqual(t, len(found), 7)
}

// usesOfWithValue returns the file and the function of each use, under whatever name the package is imported.
func usesOfWithValue(t *testing.T, name string, source []byte) (uses []string) {
	file, err := goparser.ParseFile(token.NewFileSet(), name, source, goparser.SkipObjectResolution)
	require.NoError(t, err)
	for _, declaration := range file.Decls {
		place := name
		if f, ok := declaration.(*ast.FuncDecl); ok {
			place += " " + f.Name.Name
		}
		for node := range ast.Preorder(declaration) {
			if s, ok := node.(*ast.SelectorExpr); ok && s.Sel.Name == "WithValue" {
				uses = append(uses, place)
			}
		}
	}
	return uses
}
