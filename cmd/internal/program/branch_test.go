package program

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd/internal/program/gateway"
	"focus/env/terminal"
	"focus/internal/resume/replies"
	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

const needsDone = `{"test": "test -f done"}`

// inSandbox returns a rig whose program is a script in the sandbox of a terminal task.
func inSandbox(t *testing.T, script string) *rig {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	e, err := terminal.New(terminal.Config{}, terminal.Job{Sandbox: sandbox.Config{Dir: t.TempDir()}, Branches: true})
	require.NoError(t, err)
	require.NoError(t, e.Abilities().Probe(t.Context()))
	t.Cleanup(func() { require.NoError(t, e.Abilities().Close()) })
	return newRig(t, Config{Command: inBash(t, script)}, Job{Agent: agent.Config{Env: e}})
}

func TestTheTestsScoreAProgramHoweverItEnds(t *testing.T) {
	for _, c := range []struct {
		name, script string
		stop         rollout.StopReason
		want         float64
	}{
		{"solved", "ask; touch done", rollout.StopAnswered, 1},
		{"not solved", "ask", rollout.StopAnswered, 0},
		{"solved before a crash", "ask; touch done; exit 1", rollout.StopProgramFailed, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, err := inSandbox(t, c.script).end(t.Context(), expansion("a", needsDone))
			require.NoError(t, err)
			assert.Equal(t, c.stop, s.Reason())
			assert.Equal(t, new(c.want), outcomeOf(s))
		})
	}
}

func TestABranchIsKeptOnlyWithTheFilesOfItsParent(t *testing.T) {
	for _, c := range []struct {
		name, first string
		// counts are those of the branch that say how its replay went.
		counts map[string]int
	}{
		{"the same files", "echo 1 >f", map[string]int{"reproduced": 1}},
		{"another log in the home", "echo $SRANDOM$SRANDOM >~/log", map[string]int{"reproduced": 1}},
		{"another number in a result", "n=$SRANDOM$SRANDOM", map[string]int{"reproduced": 1, "inexact": 1}},
		{"other files", "echo $SRANDOM$SRANDOM >f", map[string]int{"dropped.files": 1}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := inSandbox(t, "ask; "+c.first+`; ask "1$n"; echo 2 >g; ask "1$n" 2; touch done`)
			log, err := replies.Open(t.TempDir(), replies.Header{})
			require.NoError(t, err)
			defer func() { require.NoError(t, log.Close()) }()
			x := expansion("a", needsDone)
			x.Keep = true
			x.Log = log.Answers(t.Context(), "a", "0")
			path, err := r.Play(t.Context(), x)
			require.NoError(t, err)
			require.Len(t, path, 3, "before the second and the third reply, and the end")

			x.From = &path[0].State
			x.Branch = "1"
			x.Log = log.Answers(t.Context(), "a", "1")
			var calls []int64
			for range 2 {
				s, err := r.end(t.Context(), x)
				require.NoError(t, err)
				calls = append(calls, r.policy.Calls())
				for _, name := range []string{"reproduced", "inexact", "dropped.files", "busy"} {
					assert.Equal(t, c.counts[name], s.Counts[name], name)
				}
				if c.counts["reproduced"] == 0 {
					assert.Equal(t, rollout.StopFailed, s.Reason())
					assert.Nil(t, s.Settled)
					assert.Len(t, r.warnings.Texts(), 1)
					continue
				}
				assert.Equal(t, new(1.0), outcomeOf(s))
				own, err := s.Edge(*x.From)
				require.NoError(t, err)
				assert.Len(t, own, 2)
			}
			assert.Equal(t, calls[0], calls[1], "the second time, the log has the branch")
		})
	}
}

// Each expansion is played, and then taken from the log. The next one continues what the log has given.
func TestABranchOfALoggedBranch(t *testing.T) {
	r := inSandbox(t, "ask; echo 1 >f; ask 1; echo 2 >g; ask 1 2; touch done")
	log, err := replies.Open(t.TempDir(), replies.Header{})
	require.NoError(t, err)
	defer func() { require.NoError(t, log.Close()) }()
	x := expansion("a", needsDone)
	for depth, branch := range []string{"0", "1", "2"} {
		x.Branch = branch
		x.Keep = depth < 2
		x.Log = log.Answers(t.Context(), "a", branch)
		_, err := r.Play(t.Context(), x)
		require.NoError(t, err)
		path, err := r.Play(t.Context(), x)
		require.NoError(t, err)
		require.Len(t, path, 3-depth)
		assert.Equal(t, new(1.0), outcomeOf(path[len(path)-1].State))
		x.From = &path[0].State
	}
	assert.EqualValues(t, 3+2+1, r.policy.Calls())
	assert.EqualValues(t, 3+2+1, log.Counts().Replayed)
}

func TestTheStateOfTheParentAtABranchPoint(t *testing.T) {
	p := branchPoint{fork: gateway.Fork{Record: gateway.TurnRecord{ID: "second"}}, branchRecord: &branchRecord{
		Notes: []fileRecord{
			{"first", map[string]string{"/a": "1", "/b": "1"}, time.Second},
			{"second", map[string]string{"/a": "2"}, 2 * time.Second},
			{"third", map[string]string{"/c": "1"}, 3 * time.Second},
		},
	}}
	files, spent := p.parentState()
	assert.Equal(t, map[string]string{"/a": "2", "/b": "1"}, files)
	assert.Equal(t, 2*time.Second, spent)
}

func TestThereIsNoBranchPointWhileAServerRuns(t *testing.T) {
	x := expansion("a", needsDone)
	x.Keep = true
	path, err := inSandbox(t, "ask; sleep 1000 >/dev/null 2>&1 & ask 1; kill $!; wait; ask 1 2").Play(t.Context(), x)
	require.NoError(t, err)
	require.Len(t, path, 2)
	assert.Equal(t, 2, path[0].State.Len())
	assert.Equal(t, 1, path[1].State.Counts["busy"])
}

// The rollout has four turns, and its program compacts the context before the third.
func TestThePathOfARollout(t *testing.T) {
	end := rollout.NewState(rollout.Task{ID: "a"}, []rollout.Message{rollout.User("go")}, nil, nil)
	r := &branchRecord{Play: "first", Gateway: &gateway.Record{}}
	for i := range 4 {
		end = end.WithMessages(rollout.Message{Role: rollout.RoleAssistant, Content: "ok"})
		end = end.WithTurn(&rollout.Turn{
			Tag: rollout.TagTask, ContextVersion: i / 2, Covers: end.Messages.Len(),
			Conversation: &rollout.Conversation{Messages: end.Messages}, Transition: &rollout.Transition{ToolCalls: 2},
		})
		r.Gateway.Turns = append(r.Gateway.Turns, gateway.TurnRecord{Point: i > 0})
	}
	end.ContextVersion = 1
	end.Compactions = 1
	end.CompactedAt = 2
	end.Branch = "0"
	end.Counts = map[string]int{"rows": 2}
	end.Settled = &rollout.Transition{Outcome: new(1.0)}
	end = end.Ended(rollout.StopTimeLimit, &rollout.Failure{Cause: "late"})
	x := agent.Expansion{Task: end.Task, Branch: "0"}

	p := &Player{}
	path := p.checkpoints(x, end, r)
	require.Len(t, path, 4)
	for i, c := range path[:3] {
		turns := i + 1
		assert.True(t, c.Branchable)
		assert.Equal(t, 2*turns, c.Replay)
		assert.Equal(t, []int{turns, turns + 1, turns / 2}, []int{c.State.Len(), c.State.Messages.Len(), c.State.ContextVersion})
		assert.Equal(t, slices.Collect(end.Turns())[:turns+1], c.State.Env.(*branchPoint).turns)
	}
	assert.Equal(t, agent.Checkpoint{State: end}, path[3])

	assert.Equal(t, agent.Checkpoint{State: end}, p.checkpoints(x, end, &branchRecord{})[0], "without branch points")

	p.job.Agent.BranchPoints = rollout.SparseCheckpoints{}
	sparse := p.checkpoints(x, end, r)
	require.Len(t, sparse, 2)
	assert.Equal(t, 2, sparse[0].State.Len(), "right after the compaction")

	after := func(from agent.Checkpoint) string {
		return lineageOf(agent.Expansion{From: &from.State}, nil).After
	}
	assert.NotEqual(t, after(path[0]), after(path[1]), "another branch point")
	assert.True(t, strings.HasPrefix(after(path[0]), "first"), "the play of the parent")
}
