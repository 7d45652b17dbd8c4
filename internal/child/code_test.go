package child_test

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/child"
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
	for command, want := range map[string][]string{
		"python3|-u|score.py|calls.log": {"lib/rules.py", "score.py"},
		"python3|-m|lib.rules":          {"lib/rules.py"},
		"sh|-c|node score.js":           {"rules.js", "score.js"},
		"./run":                         {"rules.js", "run", "score.js"},
		os.Args[0]:                      {os.Args[0]},
	} {
		assert.Equal(t, want, slices.Sorted(maps.Keys(child.CodeOf(strings.Split(command, "|")))), command)
	}
}
