package jobs

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

// paysOnce gives a bonus for each answer that is new for its task. Only `step` changes the global variable.
const paysOnce = `SEEN = set()

class Novelty:
    def reset(self, name):
        self.name = name

    def step(self, reply: str) -> tuple[str, float, bool]:
        is_new = (self.name, reply) not in SEEN
        SEEN.add((self.name, reply))
        return "", float(is_new), True
`

// All four rollouts give the same answer, so each process that plays some of them pays the bonus once.
func TestOnlySplitGroupsPutsAGroupIntoSeveralProcesses(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	path := jobFile(t, "tasks: "+textFile(t, "tasks.jsonl", `{"prompt": "Name a colour.", "name": "a"}`+"\n")+
		"\nenv: {path: "+textFile(t, "novelty.py", paysOnce)+"}\npolicy: {kind: scripted, path: [red]}"+
		"\nsearch: {kind: group, size: 4}\npython: {workers: 2}\n")
	dir := newDir(t)
	require.InDelta(t, 1, ran(t, path, "--out", dir).Reward, 1e-9)
	require.InDelta(t, 2, ran(t, path, "--out", newDir(t), "--set", "env.split_groups=true").Reward, 1e-9)
	// The key may change when a run is resumed.
	ran(t, path, "--out", dir, "--resume", "--set", "env.split_groups=true")
}
