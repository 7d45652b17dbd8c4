package cluster

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/cmd/internal/training"
	"focus/env"
	"focus/env/python"
	"focus/internal/config"
	"focus/internal/testkit/slowtest"
)

const evaluating = `
class Game:
    def reset(self, shown):
        self.shown = [shown]

    def step(self, reply: str):
        return (eval(self.shown.pop()), 0, False) if self.shown else ("", 1, True)
`

func TestANewWorkerKnowsWhichStepsHaveReturnedReadableValues(t *testing.T) {
	slowtest.NeedPython(t)
	t.Chdir(t.TempDir()) // a worker with files changes the working directory, so no other test may run beside this one
	url, file := server(t).URL, filepath.Join(t.TempDir(), "game.py")
	require.NoError(t, os.WriteFile(file, []byte(evaluating), 0o600))
	r := registry(answer)
	config.Register(&r.Envs, "python", "", func(d job.Deps, c python.EnvConfig) (env.Env, error) { return d.Python.Env(c, d.Seed), nil })
	const text = "{env: {kind: python}, python: {workers: 1}, policy: {kind: model}, search: group}"
	p := must(job.Parse(r, "job.yaml", []byte(text), []string{"env.path=" + file}))
	s := training.New(training.Config{Version: "0"})
	p.Mode = job.Trainer{Driver: s}
	play := func(ctx context.Context, shown string) (*training.Batch, error) {
		row := must(json.Marshal(map[string]string{"prompt": "What is 1+0?", "shown": shown}))
		return s.Play(ctx, "", []json.RawMessage{row}, 0)
	}
	first := spawn(t, func(ctx context.Context) (*training.Batch, error) { return play(ctx, "1") })
	_, run := startOwner(t, Config{URL: url}, p, job.Options{})
	defer run.stop()
	old := startWorkerWith(t, url, r)
	_, err := first.wait()
	require.NoError(t, err)
	old.stop()
	_, _ = old.wait()
	startWorkerWith(t, url, r)
	batch, err := play(t.Context(), "object()")
	require.NoError(t, err)
	require.Len(t, batch.Taken, 1)
}
