package view

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/batch/rundir"
)

func TestAPartOfAFinishedRunIsNotShownAsTheWhole(t *testing.T) {
	s := serve(t, Config{Runs: []string{
		made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 3, Size: 2, ShardBytes: 1, Refuse: func(int, int) bool { return true }}),
		made(t, viewtest.Run{ID: "bbbbbbbbbb", Tasks: 3, Size: 2}),
	}})
	whole(t, s, 0)
	whole(t, s, 1)
	pages := []struct {
		name, path     string
		loading, ready []string
	}{
		{"run", "/aaaa/", []string{">loading<", "data-loading", "2 of 3 shards", "tasks so far"}, []string{">finished<", "by mean reward", "made a mistake"}},
		{"list", "/", []string{">loading<"}, nil},
		{"comparison", "/compare/bbbb/aaaa", []string{"Reading the index", `http-equiv="refresh"`}, []string{"that both have"}},
		{"events", "/events?once", []string{`"ready":false`}, nil},
	}
	check := func(t *testing.T, loading bool) {
		for _, c := range pages {
			t.Run(c.name, func(t *testing.T) {
				_, page := get(t, s, c.path)
				for _, text := range c.loading {
					require.Equal(t, loading, strings.Contains(page, text), text)
				}
				for _, text := range c.ready {
					require.Equal(t, !loading, strings.Contains(page, text), text)
				}
			})
		}
	}
	t.Run("ready", func(t *testing.T) { check(t, false) })
	r := s.runs[0]
	r.close() // nothing reads the index again
	delete(r.indexes, r.now.Manifest.Pairs()[0].ID())
	part := *r.now
	r.publish(&part)
	t.Run("loading", func(t *testing.T) { check(t, true) })
}

func TestTheHistogramSaysWhatItCounts(t *testing.T) {
	for _, c := range []struct {
		name, title, bar string
		edit             func(int, *dataset.Tree)
	}{
		{"each task once", "Tasks by mean reward", "2 tasks with a mean reward of 0.5", nil},
		{"one task three times", "Groups by mean reward", "2 groups with a mean reward of 0.5", func(_ int, tree *dataset.Tree) { tree.Task.ID = "same" }},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := serve(t, Config{Runs: []string{made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 3, Size: 2, Text: onePrompt, Edit: c.edit})}})
			_, page := get(t, s, "/aaaa/")
			require.Contains(t, page, "<h2>"+c.title)
			require.Contains(t, page, c.bar)
		})
	}
}

func TestCurvesNeedEnoughTimeAndRollouts(t *testing.T) {
	for _, c := range []struct {
		name        string
		lines, each int
		seconds     float64
		want        []string
	}{
		{"two seconds", 10, 100, 2, nil},
		{"four points", 5, 100, 60, nil},
		{"few rollouts", 11, 9, 60, []string{"Sampled tokens", "Finished rollouts"}},
		{"enough", 10, 10, 10, []string{"Reward over time", "Sampled tokens", "Finished rollouts"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var list []rundir.Progress
			for i := 1; i <= c.lines; i++ {
				list = append(list, rundir.Progress{Elapsed: c.seconds * float64(i) / float64(c.lines), Scored: i * c.each})
			}
			var names []string
			for _, drawn := range curves(list) {
				names = append(names, drawn.Name)
			}
			require.Equal(t, c.want, names)
		})
	}
}

func TestOneLateSuccessIsNoRise(t *testing.T) {
	var list []rundir.Progress
	for i := 1; i <= 10; i++ {
		list = append(list, rundir.Progress{Elapsed: float64(i), Scored: 19 * i})
	}
	list = append(list, rundir.Progress{Elapsed: 11, Scored: 191, Reward: 1})
	require.Equal(t, "0.05", curves(list)[0].Last, "one of the last 20")
}

func TestInexactRowsAreExplained(t *testing.T) {
	for _, c := range []struct {
		kind, why string
		advice    bool
	}{
		{"scripted", "scripted replies", false},
		{"openai", "inexact (the token ids may differ from those that the model sampled)", true},
	} {
		t.Run(c.kind, func(t *testing.T) {
			dir := made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 1, Size: 1, Edit: func(_ int, tree *dataset.Tree) {
				tree.Nodes[1].State.Last().Exact = false
			}})
			about, err := json.Marshal(map[string]any{"policy": map[string]string{"kind": c.kind}})
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(filepath.Join(dir, "run.json"), about, 0o600))
			s := serve(t, Config{Runs: []string{dir}})
			id := whole(t, s, 0).Parts[0].whole().Rollouts[0].ID
			_, page := get(t, s, "/aaaa/rollout/"+string(id))
			require.Contains(t, page, "no <small>"+c.why+"<")
			require.Contains(t, page, "not trained: "+c.why+"<")
			require.Equal(t, c.advice, strings.Contains(page, "--tokenizer"))
			_, page = get(t, s, "/aaaa/tree/task-0")
			require.Contains(t, page, `title="not trained: `+c.why)
		})
	}
}
