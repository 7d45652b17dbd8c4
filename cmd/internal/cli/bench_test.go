package cli

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

func TestBenchRefusesWrongFlags(t *testing.T) {
	for _, c := range []struct{ flag, value string }{
		{"--only", "agents"},
		{"--peers", "verl"},
		{"--scale", "NaN"},
		{"--verifiers-share", "2"},
		{"--repeats", "0"},
		{"--speed", "0"},
		{"--latency", "-1s"},
		{"--python", "no-such-python"},
	} {
		t.Run(c.flag, func(t *testing.T) {
			code, _, errs := focus(t, "bench", c.flag, c.value)
			assert.Equal(t, ExitRefused, code, c.flag)
			assert.Contains(t, errs, c.flag)
		})
	}
}

func TestRunWritesProfiles(t *testing.T) {
	slowtest.Mark(t)
	out := filepath.Join(t.TempDir(), "run")
	code, _, errs := focus(t, "run", repository+"/examples/quickstart.yaml", "--set", "tasks.count=1", "--out", out, "--profile", filepath.Join(out, "profiles"))
	require.Equal(t, ExitDone, code, errs)
	for _, c := range []struct{ name, kind string }{
		{"cpu", "nanoseconds"},
		{"heap", "inuse_space"},
		{"allocs", "alloc_space"},
	} {
		t.Run(c.name, func(t *testing.T) {
			packed, err := os.ReadFile(filepath.Join(out, "profiles", c.name+".pprof"))
			require.NoError(t, err)
			r, err := gzip.NewReader(bytes.NewReader(packed))
			require.NoError(t, err)
			profile, err := io.ReadAll(r)
			require.NoError(t, err)
			assert.Contains(t, string(profile), c.kind)
		})
	}
}

func TestARefusedRunWritesNoProfile(t *testing.T) {
	dir := t.TempDir()
	code, _, _ := focus(t, "run", "absent.yaml", "--profile", dir)
	require.Equal(t, ExitRefused, code)
	require.NoFileExists(t, filepath.Join(dir, "cpu.pprof"))
}
