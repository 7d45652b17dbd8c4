package sandbox_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

func TestSumsSeeAllButTimes(t *testing.T) {
	slowtest.Mark(t)
	h := sandboxtest.Host(t)
	a, b := open(t, h, sandbox.Spec{}), open(t, h, sandbox.Spec{})
	sums := func(box *sandbox.Box, command string) map[string]string {
		sh(t, box, command)
		sums, err := box.Sums()
		require.NoError(t, err)
		return sums
	}
	// Both caches hold the time of m.py. A machine without Python or git has only the other files.
	const files = `echo x=1 > m.py; touch -d @TIME m.py; mkdir d; ln -s d link; truncate -s 1G hole; echo > $'\xff'; echo 1 > gone
python3 -c 'import m'; git init -q && git add m.py; true`
	require.Equal(t, sums(a, strings.Replace(files, "TIME", "1000", 1)), sums(b, strings.Replace(files, "TIME", "2000", 1)))
	require.Empty(t, sums(a, "touch m.py"))
	for _, c := range []struct{ name, command, path string }{
		{"content", "echo x=2 > m.py", "/app/m.py"},
		{"a mode", "chmod 700 d", "/app/d"},
		{"the target of a link", "ln -sfn e link", "/app/link"},
		{"data after a hole", "echo >> hole", "/app/hole"},
		{"a removal", "rm gone", "/app/gone"},
	} {
		t.Run(c.name, func(t *testing.T) {
			sh(t, a, c.command)
			changed, err := a.Sums()
			require.NoError(t, err)
			require.Equal(t, []string{c.path}, slices.Collect(maps.Keys(changed)))
		})
	}
	if _, code := try(t, b, "test -f .git/index"); code == 0 {
		require.Contains(t, sums(b, "git update-index --chmod=+x m.py"), "/app/.git/index")
	}
}
