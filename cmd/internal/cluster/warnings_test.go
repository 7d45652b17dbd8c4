package cluster

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/env"
	"focus/env/calculator"
	"focus/internal/batch/rundir"
	"focus/internal/config"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// warningEnv warns at each step, so only a worker can know of it.
type warningEnv struct {
	env.Env
	warnings *notice.Channel
}

func (e warningEnv) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	e.warnings.Warn(notice.ToolError, "a tool is odd")
	return e.Env.Step(ctx, s, a)
}

func withWarningEnv() *job.Registry {
	r := registry(answer)
	config.Register(&r.Envs, "odd", "", func(d job.Deps, c calculator.Config) (env.Env, error) {
		e, err := calculator.New(c)
		return warningEnv{e, d.Warnings}, err
	})
	return r
}

func TestTheWarningsOfWorkersAreThoseOfTheRun(t *testing.T) {
	t.Parallel()
	odd := []notice.Warning{{Code: notice.ToolError, Text: "a tool is odd"}}
	for action, want := range map[notice.Action][]notice.Warning{notice.Show: odd, notice.Ignore: nil, notice.Error: odd} {
		t.Run(string(action), func(t *testing.T) {
			t.Parallel()
			const text = "{tasks: {count: 4}, env: odd, policy: {kind: model}, search: group, warnings: {reward-constant: ignore}}"
			p := must(job.Parse(withWarningEnv(), "job.yaml", []byte(text), []string{"warnings.tool-error=" + string(action)}))
			url := server(t).URL
			_, run := startOwner(t, Config{URL: url}, p, job.Options{})
			startWorkerWith(t, url, withWarningEnv())
			startWorkerWith(t, url, withWarningEnv())
			sum, err := run.wait()
			if action == notice.Error {
				require.ErrorAs(t, err, new(*notice.FatalError))
			} else {
				require.NoError(t, err)
			}
			assert.Equal(t, action == notice.Error, sum.Stopped)
			assert.Equal(t, want, sum.Notices)
			assert.Equal(t, want, must(rundir.ReadWarnings(sum.Dir, rundir.File{})))
		})
	}
}
