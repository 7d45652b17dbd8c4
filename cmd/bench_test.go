package cmd

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestBenchRefusesWrongFlags(t *testing.T) {
	for flag, value := range map[string]string{
		"--only": "agents", "--peers": "verl", "--scale": "NaN", "--verifiers-share": "2", "--repeats": "0", "--speed": "0", "--latency": "-1s", "--python": "no-such-python",
	} {
		code, _, errs := focus(t, "bench", flag, value)
		assert.Equal(t, ExitRefused, code, flag)
		assert.Contains(t, errs, flag)
	}
}

func TestRunWritesProfiles(t *testing.T) {
	out := filepath.Join(t.TempDir(), "run")
	code, _, errs := focus(t, "run", "../examples/quickstart.yaml", "--set", "tasks.count=1", "--out", out, "--profile", filepath.Join(out, "profiles"))
	require.Equal(t, ExitDone, code, errs)
	for name, kind := range map[string]string{"cpu": "nanoseconds", "heap": "inuse_space", "allocs": "alloc_space"} {
		packed, err := os.ReadFile(filepath.Join(out, "profiles", name+".pprof"))
		require.NoError(t, err)
		r, err := gzip.NewReader(bytes.NewReader(packed))
		require.NoError(t, err)
		profile, err := io.ReadAll(r)
		require.NoError(t, err)
		assert.Contains(t, string(profile), kind)
	}
}

func TestARefusedRunWritesNoProfile(t *testing.T) {
	dir := t.TempDir()
	code, _, _ := focus(t, "run", "absent.yaml", "--profile", dir)
	require.Equal(t, ExitRefused, code)
	require.NoFileExists(t, filepath.Join(dir, "cpu.pprof"))
}
