package job

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/rundir"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// scoringPolicy is a scripted policy that can be a teacher. It counts how often it is closed.
type scoringPolicy struct {
	*scripted.Policy
	closed int
}

func (p *scoringPolicy) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.ScoreTop = func(context.Context, rollout.Tokens, []rollout.TokenID, int) (policy.Scores, error) {
		return policy.Scores{}, nil
	}
	can.Close = func() error {
		p.closed++
		return nil
	}
	return can
}

// teachersOf returns the teachers of the test job with overrides, before they are opened. The kind big is the model.
func teachersOf(t *testing.T, model policy.Policy, set ...string) *teachers {
	t.Helper()
	r := registry(guess)
	RegisterPolicy(r, Kind{Name: "big"}, none{}, func(Deps, none) (policy.Policy, error) { return model, nil })
	p, err := Parse(r, "job.yaml", []byte(job), set)
	require.NoError(t, err)
	return &teachers{plan: p, sources: sourcesOf(p), student: scriptedModel(), closers: &closers{}}
}

func TestSourcesShareTheTeacherOfTheJob(t *testing.T) {
	model := &scoringPolicy{Policy: scripted.New(guess)}
	ts := teachersOf(t, model, twoSources, "teacher={kind: big}")
	require.NoError(t, ts.open(t.Context(), Deps{}))
	require.NotNil(t, ts.sources[0].Teacher)
	require.Same(t, ts.sources[0].Teacher, ts.sources[1].Teacher)
	require.NoError(t, ts.closers.close())
	require.Equal(t, 1, model.closed)
}

func TestTeachersNoticeOtherWeights(t *testing.T) {
	model := &scoringPolicy{Policy: scripted.New(guess)}
	ts := teachersOf(t, model, "teacher={kind: big}")
	require.NoError(t, ts.open(t.Context(), Deps{}))
	stored := ts.described["teacher"]
	require.NoError(t, ts.same(map[string]rundir.Teacher{"teacher": stored}))
	stored.Version = "step-1"
	require.ErrorContains(t, ts.same(map[string]rundir.Teacher{"teacher": stored}), "teacher is not that of the run")

	ts.warn(ts.sources[0])
	require.Empty(t, ts.plan.Warnings.Texts())
	model.SetVersion("step-2")
	ts.warn(ts.sources[0])
	require.Len(t, ts.plan.Warnings.Texts(), 1)
}

func TestDistillingNeedsATeacher(t *testing.T) {
	ts := teachersOf(t, nil)
	require.NoError(t, ts.open(t.Context(), Deps{}))
	ts.distill.Weight = 1
	require.ErrorIs(t, ts.open(t.Context(), Deps{}), errNoTeacher)
}
