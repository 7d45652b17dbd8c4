package harness

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestMemoryIncludesTheChildrenOfEveryThread(t *testing.T) {
	proc := fstest.MapFS{
		"1/status":          {Data: []byte("VmPeak:\t9999 kB\nVmHWM:\t  100 kB\n")},
		"1/task/1/children": {},
		"1/task/7/children": {Data: []byte("2 5 ")},
		"2/status":          {Data: []byte("VmHWM:\t20 kB\n")},
		"2/task/2/children": {Data: []byte("3 ")},
		"3/status":          {Data: []byte("VmHWM:\t3 kB\n")},
		"4/status":          {Data: []byte("VmHWM:\t4000 kB\n")},
	}
	assert.EqualValues(t, 123<<10, peakOf(proc, "1"))
}

func TestARunOfFocusThatDidLessIsAnError(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("a shell script stands in for focus")
	}
	for _, c := range []struct{ name, script, want string }{
		{"it fails", "echo no such job >&2; exit 2", "exit status 2: no such job"},
		{"it prints no JSON", "echo done", "read the output"},
		{"it plays no task", "echo {}", "0 of 3 tasks were played"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := Harness{Dir: t.TempDir(), Program: "sh"}
			// The first argument of focus is "run", which the shell takes for its script.
			require.NoError(t, os.WriteFile(filepath.Join(h.Dir, "run"), []byte(c.script), 0o600))
			_, _, err := h.RunFocus(t.Context(), Job{Tasks: 3}, Command{})
			assert.ErrorContains(t, err, c.want)
		})
	}
}
