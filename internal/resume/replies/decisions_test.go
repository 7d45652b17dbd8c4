package replies

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestAnotherRunTakesRepliesAndNoDecisions(t *testing.T) {
	task := rollout.Task{ID: "t"}
	open := func(dir string, others ...string) *Log {
		l, err := Open(dir, Header{}, others...)
		require.NoError(t, err)
		return l
	}
	// play returns a decision, a reply of another model and a value. Each is now unless the log has it.
	play := func(l *Log, now float64) []float64 {
		a := l.Answers(t.Context(), task.Key(), "0")
		got := []float64{now, now}
		for i, k := range []Key{a.DecisionKey("code"), a.OtherModelKey("model")} {
			if !a.Get(k, &got[i]) {
				a.Put(k, now)
			}
		}
		prompt := func(rollout.State) (none rollout.Tokens, err error) { return none, nil }
		values := l.Values("m", prompt, func(context.Context, []rollout.State) []*float64 { return []*float64{&now} })
		got = append(got, *values(t.Context(), []rollout.State{rollout.NewState(task, nil, nil, nil)})[0])
		require.NoError(t, l.Close())
		return got
	}
	first, second := t.TempDir(), t.TempDir()
	play(open(first), 1)
	assert.Equal(t, []float64{2, 1, 2}, play(open(second, first), 2))
	assert.Equal(t, []float64{2, 1, 2}, play(open(second, first), 3), "a resume")

	owner, worker := open(t.TempDir(), first), open(t.TempDir())
	worker.Import(task.Key(), owner.Export(task.Key()))
	assert.Equal(t, []float64{4, 1, 4}, play(worker, 4), "another machine")
	owner.SameMethods = true
	assert.Equal(t, []float64{1, 1, 1}, play(owner, 5), "a replay")
}
