package python_test

import (
	"io/fs"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/dataset/python"
)

func TestModulesKeepsItsReleasedFileNames(t *testing.T) {
	for _, name := range []string{
		"__init__.py", "_episodes.py", "scoring.py", "search.py",
		"context/__init__.py", "context/_built_in.py", "context/_sections.py", "context/base.py", "context/compaction.py",
	} {
		_, err := fs.Stat(python.Modules, "focus_rollouts/"+name)
		assert.NoError(t, err)
	}
}
