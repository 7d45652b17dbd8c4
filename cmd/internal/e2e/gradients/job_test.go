package gradients

import (
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/cmd/internal/job/kinds"
	"focus/dataset"
	"focus/env"
	"focus/internal/fault/notice"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestMain(m *testing.M) {
	slowtest.CollectLess()
	os.Exit(slowtest.WithQuickPython{M: m}.Run())
}

// setting is a search with its estimator.
type setting struct {
	// keys are lines of the job file.
	keys string
	// python is the source of the file that keys call method.py.
	python string
	// weight is that of a tree's root. An unbiased tree gives this many times the true gradient.
	weight float64
	// planted is the estimator that keys call planted.
	planted job.Estimator
}

// tasks says which trees a job plays.
type tasks struct {
	count, seed int
	dice        dice
	// stop can end the job before count.
	stop <-chan struct{}
}

// update is what the rows of one tree give a trainer, divided by the weight of the root.
type update struct {
	gradient gradient
	// turns counts the trained turns, and a shared one once.
	turns float64
	// squares is the sum of (weight × advantage)² over those turns.
	squares float64
	// survived says, by the name of each rollout that has looked lost, whether it has survived its lot.
	survived map[string]bool
}

// play runs a job, and returns the update of each task and the warnings.
func (s setting) play(t testing.TB, g game, ts tasks) (map[rollout.TaskID]update, []notice.Warning) {
	sum, warnings := s.run(t, g, ts)
	return s.updates(t, g.states(), sum.Dir), warnings
}

func (s setting) run(t testing.TB, g game, ts tasks) (job.Summary, []notice.Warning) {
	dir := t.TempDir()
	text := fmt.Sprintf("env: referee\ntasks: {count: %d}\n", ts.count)
	if g.habit != "" {
		slowtest.NeedPython(t)
		text = g.programKeys(t, dir, ts.count)
	}
	text += fmt.Sprintf("policy: tabular\nseed: %d\n", ts.seed)
	text += "run: {concurrency: 1, drain: 1h, give_up_after: -1}\n" + g.keys + "\n" + s.keys
	if s.python != "" {
		slowtest.NeedPython(t)
		path := filepath.Join(dir, "method.py")
		require.NoError(t, os.WriteFile(path, []byte(s.python), 0o600))
		text = strings.ReplaceAll(text, "method.py", fmt.Sprintf("%q", path))
		text += "\npython: {workers: 1, limit: 10m}"
	}
	plan, err := job.Parse(s.registry(g, ts.dice), "job.yaml", []byte(text), nil)
	require.NoError(t, err, text)
	plan.Notice = io.Discard
	out := filepath.Join(dir, "run")
	sum, err := plan.Run(t.Context(), job.Options{Out: out, Stop: ts.stop})
	require.NoError(t, err, text)
	return sum, plan.Warnings.All()
}

func (s setting) registry(g game, d dice) *job.Registry {
	r := kinds.Builtin()
	job.Register(&r.Policies, job.Kind{Name: "tabular"}, func(job.Deps, struct{}) (policy.Policy, error) {
		return tabular{scripted.New(nil), g.states(), g.form, d}, nil
	})
	job.Register(&r.Envs, job.Kind{Name: "referee"}, func(job.Deps, struct{}) (env.Env, error) {
		return referee{g.states(), g.form}, nil
	})
	job.Register(&r.Estimators, job.Kind{Name: "planted"}, func(job.Deps, struct{}) (job.Estimator, error) {
		return s.planted, nil
	})
	return r
}

// updates reads the rows of a run as a trainer does.
func (s setting) updates(t testing.TB, n notation, dir string) map[rollout.TaskID]update {
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	updates := map[rollout.TaskID]update{}
	for row, err := range run.Samples() {
		require.NoError(t, err)
		u, begun := updates[row.TaskID]
		if !begun {
			u.gradient = gradient{}
			u.survived = map[string]bool{}
		}
		for at, m := range n.moves(row.TokenIDs) {
			if m.to().looksLost {
				u.survived[row.Info.Branch] = row.StopReason != rollout.StopLot
			}
			if row.LossMask[at] == 0 || !row.Valid || row.Advantages == nil {
				continue
			}
			factor := weighted(row, at) / s.weight
			u.gradient[m.from.choice] += factor * m.score()
			u.squares += factor * factor
			u.turns++
		}
		updates[row.TaskID] = u
	}
	return updates
}

// weighted returns weight × advantage × importance ratio of a token.
func weighted(row *dataset.Sample, at int) float64 {
	factor := float64(row.Weights[at]) * float64(row.Advantages[at])
	if row.AnchorLogprobs == nil {
		return factor
	}
	return factor * math.Exp(float64(row.AnchorLogprobs[at]-row.Logprobs[at]))
}
