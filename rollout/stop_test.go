package rollout_test

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// stopConstants returns the values of all constants of the type StopReason in the source of this package.
func stopConstants(t *testing.T) (all []rollout.StopReason) {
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
	// The constants need no import, so the errors about missing imports are ignored.
	config := types.Config{IgnoreFuncBodies: true, Error: func(error) {}}
	checked, _ := config.Check("rollout", positions, files, nil)
	scope := checked.Scope()
	for _, name := range scope.Names() {
		if c, ok := scope.Lookup(name).(*types.Const); ok && c.Type() == scope.Lookup("StopReason").Type() {
			all = append(all, rollout.StopReason(constant.StringVal(c.Val())))
		}
	}
	return all
}

func TestEachStopReasonIsDeclared(t *testing.T) {
	assert.ElementsMatch(t, stopConstants(t), slices.Collect(maps.Keys(rollout.StopReasons())), "each constant needs an entry in `stops` of stop.go")
}

// The answers are those of commit 9aa235b7. A change of one changes the rows of a released job.
func TestStopReasonsKeepTheirAnswers(t *testing.T) {
	for why, want := range map[rollout.StopReason]struct{ scored, trained, truncated bool }{
		"answered":         {true, true, false},
		"cancelled":        {false, false, false},
		"context_full":     {true, true, true},
		"env_done":         {true, true, false},
		"failed":           {false, false, false},
		"fold_failed":      {true, true, false},
		"fold_stuck":       {true, true, true},
		"lot":              {true, true, false},
		"max_steps":        {true, true, true},
		"max_tokens":       {true, true, true},
		"parse_failures":   {true, true, false},
		"picture_token":    {true, false, false},
		"program_failed":   {true, true, false},
		"template_refused": {true, true, false},
		"time_limit":       {true, true, true},
		"":                 {true, true, false},
		"task_failed":      {true, true, false},
		"max_questions":    {true, true, false},
		"of_a_user":        {true, true, false},
	} {
		assert.Equal(t, want.scored, why.Scored(), "%q is scored", why)
		assert.Equal(t, want.trained, why.Trained(), "%q is trained", why)
		assert.Equal(t, want.truncated, why.Truncated(), "%q is truncated", why)
	}
}
