package python

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

const scoresOne = "def reward(response):\n    return 1\n"

// stagedHost returns the host of a job on three cores.
func stagedHost(t *testing.T, workers int) *Host {
	h := newHost(t, workers, time.Minute)
	h.Staged = true
	if workers == 0 {
		h.cfg.Workers = 3
	}
	return h
}

func TestHowOftenAFileIsImported(t *testing.T) {
	slowtest.Mark(t)
	torch := func(onGPU string) string {
		return "import sys, types\ntorch = sys.modules['torch'] = types.ModuleType('torch')\ntorch.Tensor = type('Tensor', (), {})\n" +
			"torch.cuda = types.SimpleNamespace(is_initialized=lambda: " + onGPU + ")\n"
	}
	for _, c := range []struct {
		name, code           string
		workers, calls, want int
		loadsLater           bool
	}{
		{name: "once for each core", calls: 100, want: 3},
		{name: "less work than cores", code: torch("False"), calls: 2, want: 2},
		{name: "a model on a GPU", code: torch("True"), want: 1},
		{name: "the key decides", code: torch("True"), workers: 2, calls: 1, want: 2},
		{name: "the first file comes with the first tasks", loadsLater: true, want: 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := stagedHost(t, c.workers)
			var said strings.Builder
			h.Notice = &said
			imports := filepath.Join(t.TempDir(), "imports")
			if c.loadsLater {
				require.NoError(t, h.StartWorkers(t.Context(), c.calls))
			}
			r := load(t, h, c.code+"with open("+strconv.Quote(imports)+", 'a') as f:\n    f.write('x')\n"+scoresOne)
			if !c.loadsLater {
				require.NoError(t, h.StartWorkers(t.Context(), c.calls))
			}
			marks, err := os.ReadFile(imports)
			require.NoError(t, err)
			require.Len(t, marks, c.want, "all imports have ended before the first call")
			require.Equal(t, c.want == 1, strings.Contains(said.String(), "set python.workers"), said.String())
			for _, score := range r.Score(t.Context(), samples("a", "b", "c", "d")) {
				require.Nil(t, score.Failure)
			}
		})
	}
}

func TestAFileThatTheSecondWorkerCannotLoadStopsTheStart(t *testing.T) {
	slowtest.Mark(t)
	for want, code := range map[string]string{
		"score.py has changed": "with open(__file__, 'a') as f:\n    f.write('# edited')\n",
		"FileExistsError":      "os.mkdir(__file__ + '.lock')\n",
		"no room":              "if os.path.exists(__file__ + '.lock'):\n    os.write(2, b'no room\\n')\n    os._exit(3)\nos.mkdir(__file__ + '.lock')\n",
	} {
		t.Run(want, func(t *testing.T) {
			h := stagedHost(t, 0)
			load(t, h, scoresOne)
			load(t, h, "import os\n"+code+scoresOne)
			err := h.StartWorkers(t.Context(), 2)
			require.ErrorContains(t, err, want)
			require.ErrorContains(t, err, "set python.workers to 1")
		})
	}
}
