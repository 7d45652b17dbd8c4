package job

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/calculator"
	"focus/internal/batch/rundir"
	"focus/internal/config"
	"focus/internal/fault/notice"
	"focus/policy"
)

// leaving is an environment that warns when it is closed.
type leaving struct {
	env.Env
	warnings *notice.Channel
}

func (e leaving) Abilities() env.Abilities {
	a := e.Env.Abilities()
	a.Close = func() error {
		e.warnings.Warn(notice.SandboxLeft, "box 7 is left")
		return nil
	}
	return a
}

func TestAWarningOfClosingIsStored(t *testing.T) {
	r := registry(guess)
	config.Register(&r.Envs, "calculator", "", func(d Deps, c calculator.Config) (env.Env, error) {
		e, err := calculator.New(c)
		return leaving{e, d.Warnings}, err
	})
	left := notice.Warning{Code: notice.SandboxLeft, Text: "box 7 is left"}
	for _, action := range []notice.Action{notice.Show, notice.Error} {
		p, err := Parse(r, "job.yaml", []byte(job), []string{"warnings.sandbox-left=" + string(action)})
		require.NoError(t, err)
		sum, err := p.Run(t.Context(), Options{Out: t.TempDir()})
		if action == notice.Error {
			require.ErrorAs(t, err, new(*notice.FatalError))
		} else {
			require.NoError(t, err)
		}
		assert.False(t, sum.Stopped)
		assert.Contains(t, sum.Notices, left)
		stored, err := rundir.ReadWarnings(sum.Dir, rundir.File{})
		require.NoError(t, err)
		assert.Contains(t, stored, left)
	}
}

func TestKeptWarningsSurviveAResumeWithTheirNewerCounts(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, new(keptWarnings).write(nil, dir, []notice.Warning{
		{Code: notice.ReplyCut, Text: "2 replies are cut"},
		{Code: notice.SandboxLeft, Text: "box 7 is left"},
		{Code: notice.NoLocks, Text: "no locks"},
	}))
	var kept keptWarnings
	require.NoError(t, kept.read(dir, rundir.File{}))
	p := parsed(t, "warnings.sandbox-left=ignore")
	p.Warnings.Warn(notice.ReplyCut, "5 replies are cut")
	require.Equal(t, []string{"5 replies are cut", "no locks"}, notice.Texts(kept.merge(t.Context(), p)))
}

func TestAWarningThatStopsTheJobIsItsErrorAlsoIfNoRolloutEndsWell(t *testing.T) {
	refusing := flaky(func(int64) bool { return true }, policy.KindRefused)
	_, err := open(t, refusing, job, "run.retries=-1", "run.give_up_after=-1", "warnings.rollout-failed=error").Run(t.Context(), Options{Out: t.TempDir()})
	require.ErrorAs(t, err, new(*notice.FatalError))
}
