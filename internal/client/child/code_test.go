package child_test

import (
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/client/child"
)

func TestCodeOfACommand(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.Mkdir("lib", 0o755))
	for name, text := range map[string]string{
		"score.py": "import json\nfrom lib import rules", "lib/rules.py": "", "other.py": "", "calls.log": "",
		"score.js": "const r = require('./rules')", "rules.js": "", "run": "#!/bin/sh\nexec node score.js",
	} {
		require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
	}
	for _, c := range []struct {
		name          string
		command, want []string
	}{
		{"a script and its imports", []string{"python3", "-u", "score.py", "calls.log"}, []string{"lib/rules.py", "score.py"}},
		{"a module", []string{"python3", "-m", "lib.rules"}, []string{"lib/rules.py"}},
		{"a line for the shell", []string{"sh", "-c", "node score.js"}, []string{"rules.js", "score.js"}},
		{"a shell script", []string{"./run"}, []string{"rules.js", "run", "score.js"}},
		{"a binary", []string{os.Args[0]}, []string{os.Args[0]}},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.want, slices.Sorted(maps.Keys(child.CodeOf(c.command))))
		})
	}
}
