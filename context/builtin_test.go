package contexts

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
)

// exportedManagers returns the names of the exported structs in the source of this package that have a method Prepare.
func exportedManagers(t *testing.T) (all []string) {
	names, err := filepath.Glob("*.go")
	require.NoError(t, err)
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(positions, name, nil, 0)
		require.NoError(t, err)
		files = append(files, file)
	}
	// The names of methods need no import, so the errors about missing imports are ignored.
	config := types.Config{IgnoreFuncBodies: true, Error: func(error) {}}
	checked, _ := config.Check("contexts", positions, files, nil)
	for _, name := range checked.Scope().Names() {
		named, ok := checked.Scope().Lookup(name).(*types.TypeName)
		if ok && named.Exported() && types.NewMethodSet(types.NewPointer(named.Type())).Lookup(checked, "Prepare") != nil {
			all = append(all, name)
		}
	}
	return all
}

func TestEachBuiltInManagerIsDeclared(t *testing.T) {
	declared := []string{"Base", "List"} // these only serve other managers
	for _, each := range builtIns {
		declared = append(declared, each.of.Name())
		if each.construct == nil {
			assert.Equal(t, reflect.PointerTo(each.of).NumMethod(), each.of.NumMethod(), "a value of %s lacks methods, so declare it with byConstructor", each.of)
		}
	}
	assert.ElementsMatch(t, exportedManagers(t), declared, "each manager needs a line in builtin.go")
}

type (
	embedsValue   struct{ KeepRecent }
	embedsLiteral struct{ Summarize }
	embedsTools   struct {
		*ContextTools
		uncomparable []int
	}
)

// The answers are those of commit 9aa235b7. Each has the type of the member, the type inside a wrapper, and whether
// the manager only appends.
func TestManagersKeepTheirAnswers(t *testing.T) {
	tools, err := NewContextTools()
	require.NoError(t, err)
	workspace, err := NewWorkspace(env.MemoryConfig{})
	require.NoError(t, err)
	for i, c := range []struct {
		manager Manager
		want    string
	}{
		{nil, "<nil> <nil> true"},
		{Base{}, "Base Base false"},
		{AppendOnly{}, "AppendOnly AppendOnly true"},
		{&AppendOnly{}, "*AppendOnly *AppendOnly true"},
		{Segments{}, "Segments Segments true"},
		{&Segments{}, "*Segments *Segments true"},
		{KeepRecent{}, "KeepRecent KeepRecent true"},
		{&KeepRecent{}, "*KeepRecent *KeepRecent true"},
		{MaskObservations{}, "*MaskObservations *MaskObservations true"},
		{&MaskObservations{}, "*MaskObservations *MaskObservations true"},
		{Summarize{}, "*Summarize *Summarize true"},
		{&Summarize{}, "*Summarize *Summarize true"},
		{PrefixSummary{}, "*PrefixSummary *PrefixSummary true"},
		{&PrefixSummary{}, "*PrefixSummary *PrefixSummary true"},
		{&ContextTools{}, "*ContextTools unusable false"},
		{tools, "*ContextTools *ContextTools false"},
		{Workspace{}, "*Workspace unusable false"},
		{&Workspace{}, "*Workspace unusable false"},
		{*workspace, "*Workspace unusable false"},
		{workspace, "*Workspace *Workspace false"},
		{(*Summarize)(nil), "unusable unusable false"},
		{(*KeepRecent)(nil), "unusable unusable false"},
		{WithoutStep(Summarize{}), "*Summarize *List true"},
		{embedsValue{}, "embedsValue embedsValue false"},
		{&embedsLiteral{}, "*embedsLiteral *embedsLiteral false"},
		{embedsTools{tools, nil}, "embedsTools embedsTools false"},
	} {
		member := Members(c.manager)[0]
		got := fmt.Sprintf("%T %T %v", member.Manager, asWrapped(c.manager), member.OnlyAppends())
		assert.Equal(t, c.want, strings.ReplaceAll(got, "contexts.", ""), "row %d: %T", i, c.manager)
	}
}
