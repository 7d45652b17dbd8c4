package jobs

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// stairs notes each new object, step and close. With `leaks` it gets state outside the object in its third step.
const stairs = `
import os

HERE = os.path.dirname(__file__)

def note(what: str) -> None:
    with open(HERE + "/calls.log", "a") as f:
        f.write(what)

class Stairs:
    def __init__(self, leaks: bool = False) -> None:
        self.leaks = leaks
        note("(")

    def reset(self, **row: object) -> None:
        self.moves = ""

    def step(self, reply: str) -> tuple[str, float, bool]:
        note("s")
        self.moves += reply
        if self.leaks and len(self.moves) == 3:
            open(HERE + "/state", "w").close()
        return self.moves, float(reply == "R"), len(self.moves) == 10

    def close(self) -> None:
        note(")")
`

// singleSteps takes two rollouts on, and forks one of them after five turns.
const singleSteps = `
async def search(t) -> None:
    nodes, turns = [t.root] * 2, 0
    while nodes:
        nodes = [path[-1] for path in await t.expand(nodes, steps=1) if not path[-1].done]
        turns += 1
        if turns == 5:
            nodes += nodes[:1]
`

func TestAPythonObjectGoesOnWithoutAReplay(t *testing.T) {
	const sampled, forked = 25, 5
	replays := "env={path: stairs.py, branching: replay}"
	for _, c := range []struct {
		name        string
		set         []string
		least, most int
	}{
		{"replay", []string{replays}, forked, forked},
		{"with folds, where a session replays itself", []string{replays, "context={kind: keep_recent, keep: 2, no_step: true, trigger: {kind: turns, every: 3}}"}, forked, forked},
		{"copies until it touches a file", []string{"env={path: stairs.py, args: {leaks: true}}"}, forked, forked + 2*3},
		{"one at a time", []string{replays, "run.concurrency=1"}, 2 * forked, sampled * 10},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newStairs(t)
			sum := s.play(c.set...)
			calls := s.takeCalls()
			require.GreaterOrEqual(t, int(sum.ReplayedCalls), c.least)
			require.LessOrEqual(t, int(sum.ReplayedCalls), c.most)
			if c.set[0] == replays {
				require.EqualValues(t, sampled+sum.ReplayedCalls, strings.Count(calls, "s"))
				require.Equal(t, strings.Count(calls, "("), strings.Count(calls, ")"))
			}
			got := s.trained()
			s.play(append(c.set, "env={path: stairs.py, branching: copy}")...)
			require.Equal(t, s.trained(), got)
		})
	}
}

func TestAResumedPythonSearchReplaysEachRolloutOnce(t *testing.T) {
	s := newStairs(t)
	replays := "env={path: stairs.py, branching: replay}"
	whole := s.play(replays)
	s.takeCalls()
	resumed := s.stopAndResume(8, replays)
	require.Equal(t, whole.Verified.Digest, resumed.Verified.Digest)
	require.LessOrEqual(t, strings.Count(s.takeCalls(), "s"), 8+3*10)
}

func newStairs(t *testing.T) *searcher {
	s := newSearcher(t, "search")
	s.write("tasks.jsonl", `{"prompt": "Walk."}`+"\n")
	s.write("stairs.py", stairs)
	s.write("searches.py", singleSteps)
	t.Chdir(s.beside(""))
	return s
}

// takeCalls returns what stairs.py has noted since the last call.
func (s *searcher) takeCalls() string {
	calls, err := os.ReadFile(s.beside("calls.log"))
	require.NoError(s.t, err)
	require.NoError(s.t, os.Remove(s.beside("calls.log")))
	return string(calls)
}

// With a context manager, a branch calls reset only at its first action. Four idle objects hold the pool then.
func TestIdleEnvironmentsGiveWayToABranchWithFolds(t *testing.T) {
	t.Parallel()
	s := newSearcher(t, "search")
	s.write("searches.py", `
async def search(t):
    paths = await t.expand([t.root] * 4, steps=2)
    await t.expand([paths[0][0]], apart=True)
    await t.expand([path[-1] for path in paths])
`)
	s.write("pool.py", `
OPEN = set()
class Pooled:
    branching = "replay"
    def reset(self):
        if len(OPEN) == 4:
            raise RuntimeError("no browser is free")
        OPEN.add(id(self))
        self.turns = 0
    def step(self, reply: str) -> tuple[str, float, bool]:
        self.turns += 1
        return ".", 0.0, self.turns == 3
    def close(self):
        OPEN.discard(id(self))
`)
	sum := s.play("env="+s.beside("pool.py"), "context=summarize", "tasks={path: tasks.jsonl, count: 1}", "run.retries=2")
	require.Equal(t, 5, sum.Finished)
}

func TestAReplayThatDiffersNamesTheErrorThatCausedIt(t *testing.T) {
	t.Parallel()
	s := newSearcher(t, "search")
	s.write("searches.py", forkAfter("1", "await t.expand(path)"))
	s.write("noisy.py", `
import os
class Noisy:
    branching = "replay"
    def reset(self):
        self.turns = 0
    def step(self, reply: str) -> tuple[str, float, bool]:
        self.turns += 1
        if self.turns == 2 and reply == "W":
            raise ValueError("illegal move")
        return os.urandom(8).hex(), 0.0, self.turns == 2
`)
	sum := s.playWithFailures("env={on_error: skip, path: " + s.beside("noisy.py") + "}")
	require.Regexp(t, "replay_differs.*ValueError: illegal move", sum.First.Failure)
}
