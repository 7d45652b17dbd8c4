package envtest

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/resume/replies"
	"focus/rollout"
)

// checkOnce plays a rollout to its end, and again as a resumed run does it. The second time the
// environment must not be needed.
func checkOnce(t *testing.T, e env.Env, c Case) {
	if !e.Abilities().PlayOnce {
		t.Skip("its rollouts may be played again")
	}
	dir := t.TempDir()
	messages, views := playInRun(t, dir, e, c)
	again, same := playInRun(t, dir, gone{e}, c)
	require.Equal(t, messages, again, "the first messages")
	require.Equal(t, views, same)
}

// playInRun plays a script in one life of a run.
func playInRun(t *testing.T, dir string, e env.Env, c Case) ([]rollout.Message, []view) {
	log, err := replies.Open(dir, replies.Header{})
	require.NoError(t, err)
	defer func() { require.NoError(t, log.Close()) }()
	ctx := t.Context()
	answers := log.Answers(ctx, c.Task.ID, "0")
	steps := answers.RecordSteps("0")
	e = env.WithLog(e, answers)
	start, err := e.Reset(ctx, c.Task)
	require.NoError(t, err)
	defer func() { require.NoError(t, start.Session.Close()) }()
	views := []view{}
	for s, i := start.Session, 0; i < len(c.Script); i++ {
		var tr *rollout.Transition
		s, tr, err = e.Step(ctx, s, c.Script[i])
		require.NoError(t, err, "step %#v", c.Script[i])
		checkTransition(t, c.Script[i], tr)
		views = append(views, viewOf(tr))
	}
	steps.Finish()
	return start.Messages, views
}

// gone is an environment that does not answer any more.
type gone struct{ env.Env }

var errGone = errors.New("a resumed run asked the environment for a rollout that had ended")

func (gone) Reset(context.Context, rollout.Task) (env.Start, error) { return env.Start{}, errGone }

func (gone) Step(_ context.Context, s env.Session, _ rollout.Action) (env.Session, *rollout.Transition, error) {
	return s, nil, errGone
}

func (gone) Finish(_ context.Context, s env.Session, _ rollout.Action) (env.Session, *rollout.Transition, error) {
	return s, nil, errGone
}
