package agent

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/resume/replay"
	"focus/internal/resume/replies"
	"focus/policy/scripted"
	"focus/rollout"
)

// The first life hands its session on. The second has only the log, which must also answer the replay of the branch.
func TestALogAnswersABranchThatHasTakenOverASession(t *testing.T) {
	dir := t.TempDir()
	live := func(hasSessions bool) rollout.State {
		log, err := replies.Open(dir, replies.Header{})
		require.NoError(t, err)
		defer func() { require.NoError(t, log.Close()) }()
		a := newAgent(t, Config{
			Env: newDiary(t, 0), Policy: scripted.New(scripted.Say(note("a"), note("b"), "done")), BranchPoints: rollout.EveryDecision{},
		})
		task := rollout.Task{ID: "t"}
		h := quietHandover()

		answers := log.Answers(t.Context(), task.ID, "root")
		steps := answers.RecordSteps("root")
		path, err := a.Play(t.Context(), Expansion{Task: task, Branch: "0", Decisions: 1, Log: answers, Handover: h})
		require.NoError(t, err)
		steps.Finish()
		require.Equal(t, hasSessions, h.End.Load() != nil, "answers from the log leave no session")

		h.From.Store(h.End.Swap(nil))
		answers = log.Answers(t.Context(), task.ID, "branch")
		steps = answers.RecordStepsAfter("branch", "root", 1)
		require.Equal(t, hasSessions, !steps.AreLogged())
		path, err = a.Play(t.Context(), Expansion{Task: task, Branch: "1", From: &path[0].State, Log: answers, Handover: h})
		require.NoError(t, err)
		steps.Finish()
		require.Nil(t, h.From.Load())
		return path[0].State
	}
	first := live(true)
	second := live(false)
	require.Equal(t, 2.0, reward(t, first))
	require.Equal(t, 2.0, reward(t, second))
	require.Equal(t, first.Episode().Completion(), second.Episode().Completion())
}

// rebuilding is an environment that says in each step that it has repeated three calls.
type rebuilding struct{ diary }

func (e rebuilding) Step(ctx context.Context, at env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	at, tr, err := e.diary.Step(ctx, at, a)
	if err == nil {
		tr.ReplayedCalls = 3
	}
	return at, tr, err
}

func TestAHandoverLearnsWhatASessionHasCost(t *testing.T) {
	a := notes(t, rebuilding{newDiary(t, 0)})
	a.cfg.BranchPoints = rollout.EveryDecision{}
	opened, replayed := 0, 0
	h := &replay.Handover{Opened: func(time.Duration) { opened++ }, Replayed: func(calls int) { replayed += calls }}
	began := time.Now()
	path, err := a.Play(t.Context(), Expansion{Decisions: 1, Handover: h})
	require.NoError(t, err)
	require.Positive(t, opened)
	before := h.End.Swap(nil)
	require.GreaterOrEqual(t, before.Cost, path[0].State.Last().Timing.Apply)
	require.LessOrEqual(t, before.Cost, time.Since(began), "the cost is a part of the time of the expansion")

	h.From.Store(before)
	path, err = a.Play(t.Context(), Expansion{From: &path[0].State, Decisions: 1, Handover: h})
	require.NoError(t, err)
	after := h.End.Load()
	defer Release(after.State)
	require.Equal(t, before.Cost+path[0].State.Last().Timing.Apply, after.Cost)
	require.Equal(t, 2*3, replayed)
}
