package view

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/rollout"
)

type trainingRuns = []viewtest.TrainingRun

func trainedIn(t testing.TB, runs trainingRuns) (out string) {
	t.Helper()
	out = t.TempDir()
	for _, r := range runs {
		require.NoError(t, r.Write(out))
	}
	return out
}

// startsOf describes each training of a server as "run: steps that count / steps undone".
func startsOf(s *Server) (all []string) {
	for _, l := range s.listed() {
		var rows []string
		for _, st := range l.Starts {
			rows = append(rows, fmt.Sprintf("%s: %v / %v%s", st.Run, st.Kept, st.Undone, map[bool]string{true: " assumed"}[st.IsGuess]))
		}
		all = append(all, strings.Join(rows, "; "))
	}
	return all
}

func TestWhichRunsAreOneTraining(t *testing.T) {
	first := viewtest.TrainingRun{Name: "train-1", First: 1, Last: 7}
	old := viewtest.TrainingRun{Name: "train-1", First: 1, Last: 7, Old: true}
	for name, c := range map[string]struct {
		runs trainingRuns
		want []string
	}{
		"a resume from an older checkpoint": {
			trainingRuns{first, {Name: "train-2", First: 5, Last: 6, After: "train-1"}},
			[]string{"train-1: 1 to 4 / 5 to 7; train-2: 5 to 6 / 0"},
		},
		"a resume without a batch so far": {
			trainingRuns{first, {Name: "train-2", First: 5, Last: 4, After: "train-1"}},
			[]string{"train-1: 1 to 4 / 5 to 7; train-2: 0 / 0"},
		},
		"a fresh start": {
			trainingRuns{first, {Name: "train-2", First: 1, Last: 2}},
			[]string{"train-1: 1 to 7 / 0", "train-2: 1 to 2 / 0"},
		},
		"the checkpoint of the older of two trainings": {
			trainingRuns{first, {Name: "train-2", First: 1, Last: 5}, {Name: "train-3", First: 5, Last: 5, After: "train-1"}},
			[]string{"train-1: 1 to 4 / 5 to 7; train-3: 5 / 0", "train-2: 1 to 5 / 0"},
		},
		"a checkpoint from another folder": {
			trainingRuns{first, {Name: "train-2", First: 5, Last: 5, After: "elsewhere"}},
			[]string{"train-1: 1 to 7 / 0", "train-2: 5 / 0"},
		},
		"a return to a step that was undone": {
			trainingRuns{first, {Name: "train-2", First: 3, Last: 7, After: "train-1"}, {Name: "train-10", First: 7, Last: 8, After: "train-1"}},
			[]string{"train-1: 1 to 6 / 7; train-2: 0 / 3 to 7; train-10: 7 to 8 / 0"},
		},
		"runs of an old release": {
			trainingRuns{old, {Name: "train-2", First: 1, Last: 2, Old: true}, {Name: "train-3", First: 5, Last: 6, Old: true}},
			[]string{"train-1: 1 to 4 / 5 to 7; train-3: 5 to 6 / 0", "train-2: 1 to 2 / 0"},
		},
		"two runs that had the step": {
			trainingRuns{old, {Name: "train-2", First: 3, Last: 5}, {Name: "train-3", First: 5, Last: 6}},
			[]string{"train-1: 1 to 2 / 3 to 7; train-2: 3 to 4 / 5; train-3: 5 to 6 / 0 assumed"},
		},
		"no run that had the step": {
			trainingRuns{old, {Name: "train-2", First: 101, Last: 101}},
			[]string{"train-1: 1 to 7 / 0", "train-2: 101 / 0"},
		},
		"an old run that died before its first batch": {
			trainingRuns{old, {Name: "train-2", First: 3, Last: 2, Old: true}},
			[]string{"train-1: 1 to 7 / 0; train-2: 0 / 0"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.want, startsOf(unread(t, trainedIn(t, c.runs))))
		})
	}
}

// killedAtSeven has the reward 0 in its first run, and 1 in its second. Both have the same ids.
var killedAtSeven = trainingRuns{
	{Name: "train-1", First: 1, Last: 7, Waiting: 1, Evaluated: []int{0, 4, 6}},
	{Name: "train-2", First: 5, Last: 6, After: "train-1", Reward: 1, Evaluated: []int{6}},
}

func promptsOf(page string) (all []string) {
	for _, found := range regexp.MustCompile(`class="prompt" title="Step (\d+ of [a-z0-9-]+)`).FindAllStringSubmatch(page, -1) {
		all = append(all, found[1])
	}
	return all
}

func TestUndoneStepsCountNowhere(t *testing.T) {
	s := serve(t, Config{Runs: []string{filepath.Join(trainedIn(t, killedAtSeven), "train-2")}})
	now := whole(t, s, 0)
	sum := now.facts().sum
	require.Equal(t, []int{6, 12, 4, 6}, []int{sum.Tasks, sum.Rollouts, sum.Successes, sum.Mistakes["tool_refused"]})
	mistakes, turns := now.mistakeShare()
	require.Equal(t, []int{6, 30}, []int{mistakes, turns})
	var evaluated []string
	for _, e := range now.Evaluations {
		evaluated = append(evaluated, fmt.Sprint(e.Step, e.Run))
	}
	require.Equal(t, []string{"0../eval-1", "4../eval-1", "6../eval-2"}, evaluated)

	for query, want := range map[string][]string{
		"":                          {"1 of train-1", "2 of train-1", "3 of train-1", "4 of train-1", "5 of train-2", "6 of train-2"},
		"step:5":                    {"5 of train-2"},
		"step:1":                    {"1 of train-1"},
		"step:7":                    nil,
		"is:rolled-back":            {"8 of train-1", "5 of train-1", "6 of train-1", "7 of train-1"},
		`"Answer+1+of+train-2"`:     {"5 of train-2", "6 of train-2"},
		`is:rolled-back+"Answer+1"`: {"5 of train-1", "6 of train-1", "7 of train-1", "8 of train-1"},
	} {
		_, page := get(t, s, "/aaaa/?sort=step&show=tasks&q="+query)
		require.ElementsMatch(t, want, promptsOf(page), query)
		require.Regexp(t, `success</dt><dd><a[^>]*>33`, page, query)
		require.Regexp(t, `env/score</dt><dd>0.333 <small>in 6 batches`, page, query)
	}
	code, _ := get(t, s, "/aaaa~3/")
	require.Equal(t, http.StatusNotFound, code, "the evaluation at step 6 of train-1")
}

func TestRolloutsWithTheSameIDHaveTheirOwnPages(t *testing.T) {
	s := serve(t, Config{Runs: []string{trainedIn(t, killedAtSeven)}})
	stored := rollout.DeriveID("rollout", viewtest.TrainingID+"-0", "0")
	for query, want := range map[string]string{"step:1": "train-1", "step:5": "train-2", "is:rolled-back": "train-1"} {
		address, page := click(t, s, "/aaaa/?show=rollouts&q="+query, `class="open"`)
		require.Contains(t, withoutTokenMarkup(page), "Answer 0 of "+want, query)
		require.Contains(t, page, "<dt>run</dt><dd>"+want, query)
		_, page = click(t, s, address, `id="next"`)
		require.Contains(t, withoutTokenMarkup(page), "Answer 1 of "+want, query)
		_, page = click(t, s, address, `id="tree"`)
		require.Contains(t, withoutTokenMarkup(page), "Answer 0 of "+want, query)
		if query != "is:rolled-back" {
			_, page = click(t, s, address, ">raw<")
			require.Contains(t, page, `"rollout_id": "`+stored+`"`)
			require.Contains(t, page, "Answer 0 of "+want)
		}
	}
}

func TestAGroupFromACheckpointHasTheStepThatTrainedIt(t *testing.T) {
	var waiting rollout.TreeID
	out := trainedIn(t, trainingRuns{
		{Name: "train-1", First: 1, Last: 2, Waiting: 2, Edit: func(task int, tree *dataset.Tree) {
			tree.Task.Draw = 1<<35 + task
			waiting = tree.ID
		}},
		{Name: "train-2", First: 3, Last: 2, After: "train-1"},
	})
	require.NoError(t, rundir.Step{TrainerStep: new(3), Taken: []rollout.TreeID{waiting}}.AppendTo(filepath.Join(out, "train-2"), 0))
	s := serve(t, Config{Runs: []string{out}})
	for query, want := range map[string]string{"step:3": "4 of train-1", "is:rolled-back": "3 of train-1"} {
		_, page := get(t, s, "/aaaa/?q="+query)
		require.Equal(t, []string{want}, promptsOf(page), query)
	}
}

func TestAJobReturnsToAStateThatItHadGivenUp(t *testing.T) {
	dir := t.TempDir()
	for _, s := range []rundir.Step{
		{Updates: 0, Taken: []rollout.TreeID{"a"}},
		{Updates: 1, Taken: []rollout.TreeID{"b"}},
		{Updates: 2, Taken: []rollout.TreeID{"c"}},
		{Life: 1, Updates: 1, After: "a", Taken: []rollout.TreeID{"d"}},
		{Life: 2, Updates: 2, After: "b", Taken: []rollout.TreeID{"e"}},
	} {
		require.NoError(t, s.AppendTo(dir, 0))
	}
	name := filepath.Base(dir)
	require.Equal(t, []string{name + ": 1 to 2 / 3; " + name + ": 0 / 2; " + name + ": 3 / 0"}, startsOf(unread(t, dir)))
}

func TestAFolderOfRuns(t *testing.T) {
	root := t.TempDir()
	for _, name := range []string{"run-10", "run-2", "eval-1", "train-1", "train-2", "a/b/c/too-deep"} {
		require.NoError(t, viewtest.Run{ID: name, Tasks: 1, Size: 1}.Write(filepath.Join(root, name)))
	}
	for _, r := range killedAtSeven {
		require.NoError(t, r.Write(filepath.Join(root, "math/focus")))
	}
	require.NoError(t, os.Symlink(root, filepath.Join(root, "loop")))
	require.NoError(t, os.Symlink(made(t, viewtest.Run{ID: "linked", Tasks: 1, Size: 1}), filepath.Join(root, "linked")))
	s := serve(t, Config{Runs: []string{root}})
	called := func() (all []string) {
		s.next = time.Time{}
		for _, l := range s.listed() {
			all = append(all, l.Called)
		}
		return all
	}
	require.Equal(t, []string{"eval-1", "linked", "math/focus/train-1 to train-2", "run-2", "run-10", "train-1", "train-2"}, called())

	chosen, _ := click(t, s, "/", "choose another run")
	comparison, _ := click(t, s, chosen, "compare/")
	require.Equal(t, "/compare/eval-1/linked", comparison)

	require.NoError(t, os.RemoveAll(filepath.Join(root, "math")))
	require.NoError(t, viewtest.Run{ID: "new", Tasks: 1, Size: 1}.Write(filepath.Join(root, "a/new")))
	require.Equal(t, []string{"eval-1", "linked", "run-2", "run-10", "train-1", "train-2", "a/new"}, called())
}

func TestARunThatHasEndedIsNotReadAgain(t *testing.T) {
	out := trainedIn(t, killedAtSeven)
	hourAgo := time.Now().Add(-time.Hour)
	for _, r := range killedAtSeven {
		for _, name := range rundir.Changing() {
			require.NoError(t, os.Chtimes(filepath.Join(out, r.Name, name), hourAgo, hourAgo))
		}
	}
	s := serve(t, Config{Runs: []string{out}})
	again := func() *snapshot {
		s.next, s.runs[0].looked = time.Time{}, time.Time{}
		return s.listed()[0].snapshot
	}
	before := again()
	require.Same(t, before, again())
	require.NoError(t, rundir.Step{Updates: 2, TrainerStep: new(7)}.AppendTo(filepath.Join(out, "train-2"), 0))
	after := again()
	require.Equal(t, 7, after.LastStep())
	require.Same(t, before.contents[0], after.contents[0])
	require.Same(t, before.Parts[0], after.Parts[0])
}

// longTraining returns the runs of a training whose 1,000 steps have 8 groups of 4 rollouts. Each restart undoes 3 more steps.
func longTraining(b *testing.B, restarts int) (runs trainingRuns) {
	// The batches have the metrics of a real one.
	released, err := rundir.ReadTraining("../../../testdata/released/0.8.0/training-killed/run", rundir.Training{})
	require.NoError(b, err)
	metrics := released.Steps[0].Metrics
	for i := range restarts + 1 {
		r := viewtest.TrainingRun{
			Name: fmt.Sprint("train-", i+1), First: 1000*i/(restarts+1) + 1, Last: min(1000, 1000*(i+1)/(restarts+1)+3),
			Groups: 8, Size: 4, Metrics: metrics, ShardBytes: 1 << 20,
		}
		if i > 0 {
			r.After = runs[i-1].Name
		}
		runs = append(runs, r)
	}
	return runs
}

// heapOfPage returns the bytes that a server keeps after it has shown the page of the training in a folder.
func heapOfPage(b *testing.B, out string) float64 {
	heap := func() float64 {
		runtime.GC()
		runtime.GC() // this empties the pools
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	before := heap()
	s := serve(b, Config{Runs: []string{out}})
	_, page := get(b, s, "/aaaa/")
	require.Contains(b, page, ">"+count(32_000)+"<")
	used := heap() - before
	runtime.KeepAlive(s)
	return used
}

// BenchmarkHeapOfARestartedTraining compares a training with 20 restarts with one run of the same 1,000 steps.
func BenchmarkHeapOfARestartedTraining(b *testing.B) {
	one, restarted := trainedIn(b, longTraining(b, 0)), trainedIn(b, longTraining(b, 20))
	heapOfPage(b, one) // the first page also parses the templates
	var ofOne, ofRestarted float64
	for b.Loop() {
		ofOne, ofRestarted = heapOfPage(b, one), heapOfPage(b, restarted)
	}
	b.ReportMetric(ofOne/1e6, "MB/run")
	b.ReportMetric(ofRestarted/1e6, "MB/training")
	b.ReportMetric(ofRestarted/ofOne, "training/run")
}

func TestAQueryAboutRolledBackRollouts(t *testing.T) {
	s := serve(t, Config{Runs: []string{trainedIn(t, killedAtSeven)}})
	now := whole(t, s, 0)
	q, err := now.queryOf("is:rolled-back")
	require.NoError(t, err)
	undone := now.forQuery("is:rolled-back").selected(q, "")
	id := undone[len(undone)-1].id()
	for query, want := range map[string]string{
		id:                        "was rolled back. Add is:rolled-back to find it.",
		id + "+is:rolled-back":    `class="open"`,
		"is:rolled-back+reward:1": "No rolled-back rollout has reward:1.",
		`is:"rolled-back"`:        `class="open"`,
		`"a+is:rolled-back+b"`:    "Of 12 rollouts, none has",
	} {
		_, page := get(t, s, "/aaaa/?show=rollouts&q="+query)
		require.Contains(t, page, want, query)
	}
}
