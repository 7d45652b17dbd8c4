package python

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/envtest"
	"focus/rollout"
)

// desks has 20 tools that differ by task. A call of the first one takes it away.
const desks = `
class Desks:
    def reset(self, desk):
        self.names = [f"tool_{i}_of_{desk}" for i in range(20)]
        return "Work."

    def schemas(self):
        parameters = {"type": "object", "properties": {"text": {"type": "string", "description": "A text. " * 30}}}
        return [{"name": name, "description": "Does a thing. " * 10, "parameters": parameters} for name in self.names]

    def operation(self, name, arguments):
        if name == self.names[0]:
            del self.names[0]
        return "done"

    def get_reward(self):
        return len(self.names)
`

func deskTask(desk int) rollout.Task {
	return rollout.Task{ID: rollout.TaskID(fmt.Sprint(desk)), Row: fmt.Appendf(nil, `{"desk": %d}`, desk)}
}

func openDesks(t testing.TB, h *Host, c EnvConfig) *World {
	c.Path = file(t, "desks.py", desks)
	w := h.Env(c, 1)
	require.NoError(t, w.Abilities().Probe(t.Context()))
	require.NoError(t, w.Abilities().CheckTask(t.Context(), deskTask(0)))
	return w
}

func TestConformanceWithChangingTools(t *testing.T) {
	t.Parallel()
	script := []rollout.Action{calls("tool_5_of_7", `{}`), calls("tool_0_of_7", `{}`), calls("tool_1_of_7", `{}`), rollout.Text{Content: "done"}}
	for _, branching := range []string{byCopy, byReplay} {
		w := openDesks(t, sharedHost(t), EnvConfig{Branching: branching})
		envtest.Run(t, func(*testing.T) env.Env { return w }, envtest.Case{Task: deskTask(7), Script: script})
	}
}

func TestSessionsShareEqualTools(t *testing.T) {
	t.Parallel()
	w := openDesks(t, sharedHost(t), EnvConfig{})
	var first []*rollout.ToolSchema
	for _, desk := range []int{1, 1, 2} {
		start, err := w.Reset(t.Context(), deskTask(desk))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, start.Session.Close()) })
		first = append(first, &start.Tools[0])
	}
	require.Same(t, first[0], first[1])
	require.Equal(t, "tool_0_of_2", first[2].Name)
}

// BenchmarkToolsByTask plays tasks that all have other tools, and reports the heap that each leaves behind. Run it
// with -benchtime 10000x.
func BenchmarkToolsByTask(b *testing.B) {
	w := openDesks(b, newHost(b, 1, time.Minute), EnvConfig{Branching: byCopy})
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC() // this one frees the lists, and the next one their entries
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	before := heap()
	tasks, schemas := 0, 0
	for ; b.Loop(); tasks++ {
		start, err := w.Reset(b.Context(), deskTask(tasks))
		require.NoError(b, err)
		for _, t := range start.Tools {
			schemas += len(t.Name) + len(t.Description) + len(t.Parameters)
		}
		s, _, err := w.Step(b.Context(), start.Session, calls(start.Tools[0].Name, `{}`))
		require.NoError(b, err)
		require.NoError(b, s.Close())
	}
	b.ReportMetric(float64(schemas)/float64(tasks), "schema-B/task")
	b.ReportMetric((heap()-before)/float64(tasks), "kept-B/task")
}
