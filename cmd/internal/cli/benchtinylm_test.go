package cli

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

// Two scripts take the place of two builds of focus.
func TestBenchTinylmComparesPrograms(t *testing.T) {
	build := func(script string) player {
		path := filepath.Join(t.TempDir(), "focus")
		slowtest.WriteExecutable(t, path, "#!/bin/sh\n"+script)
		return player{program: path}
	}
	args := []string{"run", "job.yaml"}
	// Both do the same work, but one of them says that it generated a million times as many tokens in it.
	few := build(`[ "$1 $2" = "run job.yaml" ] && echo '{"turns": 7, "generated_tokens": 10}'`)
	many := build(`[ "$1 $2" = "run job.yaml" ] && echo '{"turns": 7, "generated_tokens": 10000000}'`)
	r, err := comparePlayers(t.Context(), 2, args, many, few)
	require.NoError(t, err)
	require.Greater(t, r.Time.Min, 100.0, "each program's own tokens count")
	require.Greater(t, r.CPU.Min, 100.0)

	_, err = comparePlayers(t.Context(), 2, args, few, build("echo no such job >&2; exit 2"))
	require.ErrorContains(t, err, "no such job")
	_, err = comparePlayers(t.Context(), 2, args, few, build(`echo '{"turns": 0}'`))
	require.ErrorContains(t, err, "generated 0 tokens")

	code, _, errs := focus(t, "bench", "tinylm", "--rounds", "0")
	require.Equal(t, ExitRefused, code)
	require.Contains(t, errs, "--rounds is 0")
}
