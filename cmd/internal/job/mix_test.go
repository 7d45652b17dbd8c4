package job

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/rundir"
	"focus/internal/config"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
)

func fileOfTasks(t *testing.T, rows ...string) string {
	path := filepath.Join(t.TempDir(), "tasks.jsonl")
	require.NoError(t, os.WriteFile(path, []byte(strings.Join(rows, "\n")), 0o600))
	return path
}

// Both sources have the same rows, so their tasks have the same ids.
func TestMixtureWithEpochsIsResumedInItsOrder(t *testing.T) {
	text := fmt.Sprintf(`
tasks: {path: %q, shuffle: true}
reward: tested
mix:
  - {name: often, weight: 3, tasks: {epochs: 3}}
  - {name: short, weight: 1, agent: {max_tokens: 1}, reward: {kind: tested, weight: 10}}
policy: scripted
search: {kind: group, size: 2}
`, fileOfTasks(t, `{"prompt":"x"}`, `{"prompt":"y"}`, `{"prompt":"z"}`))
	score := new(calls).length
	want, whole, err := run(t, opened(t, withReward(answering, score), text))
	require.NoError(t, err)
	require.Equal(t, 18, want.Sources["often"].Finished)
	require.Equal(t, int64(6), want.Sources["short"].Tokens)
	require.InDelta(t, 10, want.Sources["short"].Rewards["tested"].Weight, 0)
	tasks, groups := map[rollout.TaskID]bool{}, map[rollout.GroupID]bool{}
	for _, s := range samplesOf(t, whole) {
		tasks[s.TaskID], groups[s.GroupID] = true, true
	}
	require.Equal(t, []int{3, 12}, []int{len(tasks), len(groups)})
	require.Equal(t, int64(24), want.Replies.Asked, "a task that comes again is sampled again")

	dir := t.TempDir()
	stop := make(chan struct{})
	seeds := map[int64]bool{}
	r := withReward(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		seeds[c.Sampling.Seed] = true
		if len(seeds) == 9 {
			close(stop)
		}
		return answering(ctx, c)
	}, score)
	sum, err := opened(t, r, text, "run.concurrency=1").Run(t.Context(), Options{Out: dir, Stop: stop})
	require.NoError(t, err)
	require.Equal(t, 5, sum.Groups)
	sum, err = resumed(t, r, text, dir, "run.concurrency=1").Run(t.Context(), Options{Out: dir, Resume: true})
	require.NoError(t, err)
	require.Len(t, seeds, 24)
	require.Equal(t, want.Verified.Digest, sum.Verified.Digest)
	require.Equal(t, 18, sum.Sources["often"].Finished)
}

func TestASourceSetsKeysBackToZero(t *testing.T) {
	p, err := Parse(withReward(answering, nil), "job.yaml", []byte(`
policy: scripted
reward: tested
tasks: {path: a.jsonl, offset: 5, system: Be brief., skip_bad_rows: true, shuffle: true, prefill: true}
agent: {max_rollout_tokens: 100, max_steps: 3}
mix:
  - {name: own, tasks: {offset: 0, system: "", skip_bad_rows: false, shuffle: false, prefill: null}, agent: {max_rollout_tokens: 0}}
  - {name: short, tasks: b.jsonl}
`), []string{"mix.1.tasks.offset=0"})
	require.NoError(t, err)
	own, short := p.Sources()[0].Config, p.Sources()[1].Config
	require.Equal(t, Tasks{Path: config.Paths{"a.jsonl"}, Prefill: new(true)}, own.Tasks)
	require.Equal(t, Agent{MaxSteps: 3}, own.Agent)
	require.Equal(t, Tasks{Path: config.Paths{"b.jsonl"}, System: "Be brief.", SkipBadRows: true, Shuffle: true, Prefill: new(true)}, short.Tasks)
	require.Equal(t, p.Config.Agent, short.Agent)
}

func TestBadMixturesAreRefused(t *testing.T) {
	for _, c := range []struct {
		name, mix, want string
	}{
		{"no name", "[{weight: 1}]", "mix[0].name: is missing"},
		{"a name twice", "[{name: a}, {name: a}]", `mix[1].name: "a" is the name of an earlier source`},
		{"the weight 0", "[{name: a, weight: 0}]", "mix[0].weight: must be above 0"},
		{"only one weight", "[{name: a, weight: 1}, {name: b}]", "mix[1].weight: give a weight to all"},
		{"a bad key of a source", "[{name: a, tasks: {epochs: -1}}]", "source a: tasks.epochs: -1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Parse(registry(guess), "job.yaml", []byte(job), []string{"mix=" + c.mix})
			require.ErrorContains(t, err, c.want)
		})
	}
}

func TestLateBadRowStopsTheJobOrIsSkipped(t *testing.T) {
	slowtest.Mark(t)
	var rows []string
	for i := range firstRows {
		rows = append(rows, fmt.Sprintf(`{"id":"%d","prompt":"%s"}`, i, strings.Repeat("x", 1+200*min(i, 1))))
	}
	path := fileOfTasks(t, append(rows, `{"id":"empty","prompt":[]}`, `{"id":"last","prompt":"y"}`)...)
	r, dir := withReward(answering, new(calls).length), t.TempDir()
	text := fmt.Sprintf("tasks: {path: %q, max_prompt_tokens: 100}\nreward: tested\npolicy: scripted\nsearch: {kind: group, size: 2}", path)
	sum, err := opened(t, r, text).Run(t.Context(), Options{Out: dir})
	require.ErrorIs(t, err, ErrBadRow)
	require.ErrorContains(t, err, "tasks.jsonl:1001")
	require.Equal(t, 1, sum.Groups)
	sum, err = resumed(t, r, text, dir, "tasks.skip_bad_rows=true").Run(t.Context(), Options{Out: dir, Resume: true})
	require.NoError(t, err)
	require.Equal(t, []any{2, 1000, false}, []any{sum.Groups, sum.Skipped, sum.Stopped})
	named, err := os.ReadFile(filepath.Join(dir, rundir.SkippedName))
	require.NoError(t, err)
	require.Equal(t, 1000, strings.Count(string(named), "tasks.jsonl:"))
}

func TestKeysThatMayChangeAtAResume(t *testing.T) {
	type keys struct {
		URL     string         `yaml:"url"`
		Workers int            `yaml:"workers" resume:"free"`
		Args    map[string]any `yaml:"args"`
	}
	r := registry(guess)
	config.Register(&r.Rewards, "k", "", func(Deps, keys) (Reward, error) { return Reward{}, nil })
	plan := func(n int) *Plan {
		one := fmt.Sprintf("{kind: k, url: u%d, workers: %[1]d, args: {retries: %[1]d}}", n)
		p, err := Parse(r, "job.yaml", []byte(job), []string{"reward=[k, " + one + "]", "mix=[{name: a, reward: " + one + "}]", fmt.Sprint("run.retries=", n)})
		require.NoError(t, err)
		return p
	}
	require.Equal(t, []string{"mix[0].reward.args.retries was 1 and is now 2", "reward[1].args.retries was 1 and is now 2"}, plan(2).changesSince(plan(1).JSON, plan(2).Sources(), plan(2).MayChange))
}
