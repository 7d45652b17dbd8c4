package kinds

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/internal/batch/rundir"
)

func TestResumeAcceptsTheSameJobInOtherWords(t *testing.T) {
	const mix = "agent: {max_steps: 4}\nreward: exact\nmix: [{name: a, tasks: {path: a.csv}"
	r := Builtin()
	for _, c := range []struct{ run, now, changed string }{
		{"env: env.py", "env: {path: env.py}", ""},
		{"env: env.py", "env: {kind: python, path: env.py}", ""},
		{"reward: number", "reward: [{kind: number, tolerance: 0}]\nenv: reply", ""},
		{"env: calculator", "env: calculator\nsearch: {kind: group, size: 8}\ncredit: rloo\nparser: auto\ncontext: append_only\nname: run", ""},
		{"env: calculator", "env: calculator\nagent: {max_steps: 500}\nsampling: {temperature: 1.0}\ntasks: {epochs: 1}", ""},
		{"env: env.py", "env: {path: other.py}", `env.path was "env.py" and is now "other.py"`},
		{"env: env.py", "env: {path: env.py}\nsampling: {temperature: 0}", "job: sampling.temperature was not set and is now 0."},
		{"env: calculator", "env: calculator\ntasks: {system: none}", "tasks.system"},
		{mix + "}]", mix + ", agent: {max_steps: 16}}]", "mix[0].agent.max_steps"},
		{mix + "}]", mix + ", agent: {max_steps: 0}}]", "mix[0].agent.max_steps"},
	} {
		plan := func(text string) *job.Plan {
			p, err := job.Parse(r, "job.yaml", []byte("policy: tinylm\n"+text), nil)
			require.NoError(t, err)
			return p
		}
		dir := filepath.Join(t.TempDir(), "run")
		require.NoError(t, os.Mkdir(dir, 0o700))
		require.NoError(t, rundir.File{Rules: rundir.Rules, Config: plan(c.run).JSON}.Write(nil, dir))
		if _, err := plan(c.now).Resume(dir); c.changed == "" {
			require.NoError(t, err, c.now)
		} else {
			require.ErrorContains(t, err, c.changed, c.now)
		}
	}
}
