package jobs

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/cmd/internal/job/method"
	"focus/dataset"
	"focus/env/python"
	"focus/internal/batch/wiring"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

// searcher is a walk under a function of testdata/searches/searches.py. Many of them assert what they are given.
type searcher struct {
	*walker
	// dir is the folder of its last run.
	dir string
}

func newSearcher(t *testing.T, name string) *searcher {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	s := &searcher{walker: newWalker(t, "env: walk, warnings: {env-reward-unused: ignore}, python: {workers: 1}, run: {retries: -1}, agent: {max_steps: 12}, search: {path: searches.py, name: "+name+"}")}
	require.NoError(t, os.CopyFS(s.beside(""), os.DirFS("testdata/searches")))
	for name, code := range methodGalleryFiles(t, ".py") {
		s.write(name, code)
	}
	return s
}

func (s *searcher) beside(name string) string { return filepath.Join(filepath.Dir(s.file), name) }

func (s *searcher) try(set ...string) (job.Summary, error) {
	s.dir = newDir(s.t)
	return s.run(s.t.Context(), s.dir, set...)
}

// playWithFailures runs a job that must end well, and play one in which nothing may fail either.
func (s *searcher) playWithFailures(set ...string) job.Summary {
	s.t.Helper()
	sum, err := s.try(set...)
	require.NoError(s.t, err)
	require.True(s.t, sum.Verified.OK(), "%v", sum.Verified.Problems)
	return sum
}

func (s *searcher) play(set ...string) job.Summary {
	s.t.Helper()
	sum := s.playWithFailures(set...)
	require.Zero(s.t, sum.Failed, sum.First.Failure)
	return sum
}

// noted returns the lines that the search has written with `note`.
func (s *searcher) noted() []string {
	text, err := os.ReadFile(s.beside("noted"))
	require.NoError(s.t, err)
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// trained returns what a trainer gets from the last run.
func (s *searcher) trained() map[string]string {
	all := map[string]string{}
	for _, r := range samplesIn(s.t, s.dir) {
		all[string(r.SampleID)] = fmt.Sprint(r.Branch, r.Kind, r.TokenIDs, r.LossMask, r.Advantages, r.Weights, *r.Reward, r.OutcomeAdaptive, r.Info.RewoundTo != nil)
	}
	return all
}

// stopAndResume stops a run after so many requests.
func (s *searcher) stopAndResume(requests int64, set ...string) job.Summary {
	ctx, stop := context.WithCancel(s.t.Context())
	defer stop()
	var asked atomic.Int64
	s.seen = func(string) error {
		if asked.Add(1) == requests {
			stop()
		}
		return nil
	}
	s.dir = newDir(s.t)
	first, _ := s.run(ctx, s.dir, set...)
	sum, err := s.run(s.t.Context(), s.dir, set...)
	require.NoError(s.t, err)
	require.Less(s.t, first.Groups, sum.Groups)
	require.Zero(s.t, sum.Failed, sum.First.Failure)
	require.True(s.t, sum.Verified.OK(), "%v", sum.Verified.Problems)
	return sum
}

func TestPythonSearchGivesTheTreeOfABuiltIn(t *testing.T) {
	for own, builtIn := range map[string]string{
		"path: math_shepherd.py, args: {solutions: 3, completions: 2}": "kind: vineppo, chains: 3, probes: 2",
		"path: levels.py, args: {widths: [3, 2, 1, 2]}":                "kind: spo-tree, widths: [3, 2, 1, 2]",
	} {
		s := newSearcher(t, "halves")
		s.play("search={" + builtIn + "}")
		want := s.trained()
		s.play("search={" + own + "}")
		require.Equal(t, want, s.trained(), own)
	}
}

func TestPythonSearchComparesBranchesApart(t *testing.T) {
	s := newSearcher(t, "rewind")
	sum := s.play("credit=drgrpo")
	require.Equal(t, checkRewound(t, s.dir, 4, 1, 3, true), sum.Rewind.Branches)
	require.Equal(t, 6*4, sum.Scored)
}

func TestPythonSearchHasOneDigest(t *testing.T) {
	for _, manager := range []string{"append_only", "notes.py"} {
		s := newSearcher(t, "jittery")
		keys := []string{"context=" + manager, "reward=first", "search.budget.leaves=40"}
		want := s.play(append(keys, "run.concurrency=1")...)
		require.Equal(t, manager == "notes.py", want.Folds.Count > 0)
		require.Equal(t, want.Verified.Digest, s.play(append(keys, "run.concurrency=64", "python.workers=2")...).Verified.Digest)
		require.Equal(t, want.Verified.Digest, s.stopAndResume(150, append(keys, "run.concurrency=8")...).Verified.Digest)
		apart, probes := 0, 0
		for _, row := range lastRows(t, s.dir) {
			if row.Kind == dataset.KindProbe {
				probes++
			} else if row.Info.RewoundTo != nil {
				apart++
			}
		}
		require.Equal(t, apart, want.Rewind.Branches, "the summary agrees with the rows")
		require.Equal(t, probes, want.Probes.Scored)
	}
}

func TestPythonSearchRunsAgainInAnotherRun(t *testing.T) {
	s := newSearcher(t, "impure")
	want := s.play()
	require.Len(t, s.noted(), 6, "each line runs once")
	code, printed := runWith(t, s.registry(), "run", s.file, "--reuse", s.dir, "--out", newDir(t))
	require.Equal(t, cmd.ExitDone, code, printed)
	require.Len(t, s.noted(), 12)
	require.True(t, samplesIn(t, s.dir)[0].OutcomeAdaptive)
	require.Equal(t, want.Finished, s.stopAndResume(100).Finished)
}

func TestPythonSearchOutlivesItsWorker(t *testing.T) {
	s := newSearcher(t, "loses_its_worker")
	keys := []string{"tasks={path: tasks.jsonl, count: 1}", "run.retries=1"}
	for _, changes := range []string{"false", "true"} {
		require.NoError(t, os.RemoveAll(s.beside("noted")))
		keys = append(keys, "search.args.changes="+changes)
		broken := s.play(keys...)
		require.Equal(t, []string{"exit"}, s.noted())
		whole := s.play(keys...)
		require.Equal(t, whole.Verified.Digest, broken.Verified.Digest)
		require.Equal(t, whole.Finished, broken.Finished)
	}
}

func TestPythonSearchReadsTheEpisode(t *testing.T) {
	for _, manager := range []string{"notes.py", "{kind: keep_recent, keep: 0, trigger: {kind: turns, every: 2}}"} {
		s := newSearcher(t, "reads_nodes")
		sum := s.play("context="+manager, "reward={kind: first, weight: 3}")
		folds := 0
		for _, line := range s.noted() {
			folds += int(line[0] - '0')
		}
		require.EqualValues(t, sum.Folds.Count, folds, manager)
	}
	s := newSearcher(t, "reads_segments")
	out := playCoins(t, cmd.Builtin(), 2, fmt.Sprintf("python: {workers: 1}, search: {path: %q, name: reads_segments}", s.beside("searches.py")), "run", "--out", newDir(t))
	require.Contains(t, out, " 0 failed")
}

func TestPythonSearchIsAdaptiveWhereItHasRead(t *testing.T) {
	s := newSearcher(t, "reads_after_a_mistake")
	s.play("search.budget.leaves=2")
	seen := map[bool]bool{}
	for _, tree := range walksOf(t, s.dir) {
		hasRead := strings.Contains(tree[0].moves[:2], "W")
		seen[hasRead] = true
		require.Len(t, tree, 2)
		require.Equal(t, hasRead, tree[1].rows[0].OutcomeAdaptive, tree[0].moves)
	}
	require.Len(t, seen, 2)
}

func TestPythonSearchKeepsItsBudget(t *testing.T) {
	s := newSearcher(t, "endless")
	const one = "tasks={path: tasks.jsonl, count: 1}"
	require.Equal(t, 7, s.play(one, "search.budget.leaves=7").Finished)
	require.NotContains(t, strings.Join(s.warned, " "), "default budget")
	stopped, err := s.try(one, "search.budget.tool_calls=5")
	require.ErrorContains(t, err, "the default budget of 256 leaves")
	require.Zero(t, stopped.Groups)
	require.Equal(t, 256, s.play(one, "search.budget.tool_calls=5", "warnings={search-cut: ignore}").Finished)
	require.EqualValues(t, 2*12, s.play(one, "search.budget.leaves=2", "search.args.steps=1", "agent.final_answer=false").Turns)
}

func TestPythonSearchDoesNotHoldUpOthers(t *testing.T) {
	require.Equal(t, 6, newSearcher(t, "first_waits_for_all").play("run.concurrency=2").Finished)
}

// Each search that has not begun its first round reserves two of the eight slots.
func TestPythonSearchGoesOnWhileOthersReserveAllSlots(t *testing.T) {
	s := newSearcher(t, "all_wait_for_first")
	require.Equal(t, 3+5, s.play("run.concurrency=8").Finished)
	require.Equal(t, []string{"4"}, s.noted(), "the sixth task must wait")
}

func TestPythonSearchReleasesWhatItDrops(t *testing.T) {
	newSearcher(t, "counts_sessions").play("env=counted.py", "tasks={path: tasks.jsonl, count: 1}")
}

func TestPythonSearchTakesNoFailureForAZero(t *testing.T) {
	s := newSearcher(t, "halves")
	s.write("score.py", "def score(response):\n    return {'R': 1}[response[-1]]\n")
	const skips = "reward={path: score.py, on_error: skip}"
	sum := s.play(skips)
	require.Positive(t, sum.RewardBroke)
	require.Equal(t, 6*4, sum.Finished, "nothing is branched")
	sum = s.playWithFailures(skips, "search.name=compares_rewards")
	require.Regexp(t, `searches.py:\d+.*node.failed`, sum.First.Failure)

	s.reply = func(scripted.Call, string) string { return "WWWW" }
	require.Equal(t, 6*4, s.play().Finished, "the middle of each path is its end")
}

func TestPythonSearchLeavesNoHalfTree(t *testing.T) {
	s := newSearcher(t, "raises_after_a_mistake")
	sum := s.playWithFailures("warnings.method-broke=show")
	require.Regexp(t, `searches.py:\d+.*no such move`, sum.First.Failure)
	trees := walksOf(t, s.dir)
	for _, tree := range trees {
		require.Len(t, tree, 4)
	}
	require.Equal(t, 6-len(trees), sum.Failed)
	require.Equal(t, 4*len(trees), sum.Scored)

	s.reply = func(scripted.Call, string) string { return "W" }
	sum, err := s.try()
	require.ErrorContains(t, err, "no such move")
	require.Zero(t, sum.Groups)
}

func TestPythonSearchAndRewardsThatCompare(t *testing.T) {
	s := newSearcher(t, "halves")
	s.write("size.py", "def size(completions, **_):\n    return [len(completions)] * len(completions)\n")
	_, err := s.try("reward=size.py")
	require.ErrorContains(t, err, "`compares: false`")
	s.play("reward={path: size.py, compares: false}")
	require.Equal(t, 1.0, *lastRows(t, s.dir)[0].Reward)
	s.play("reward=size.py", "search={path: levels.py, args: {widths: [3, 1, 1, 1]}}")
	require.Equal(t, 3.0, *lastRows(t, s.dir)[0].Reward)
}

func TestPythonSearchDeclaresWhetherItReadsRewards(t *testing.T) {
	s := newSearcher(t, "halves")
	s.write("size.py", "def size(completions, **_):\n    return [len(completions)] * len(completions)\n")
	const begin = "async def search(t):\n    paths = await t.expand([t.root] * 3)\n"
	const credit = "def advantages(rollouts):\n    return [r.reward for r in rollouts]\n"
	for _, c := range []struct {
		code, reward string
		inOneCall    float64
	}{
		{credit, "size.py", 3},
		{"    t.row.get('x') and t.row['x'].reward\nreads_rewards = False", "size.py", 3},
		{"    getattr(paths[0][-1], 'REWARD'.lower()) + 1\nreads_rewards = True", "{path: size.py, compares: false}", 1},
	} {
		s.write("own.py", begin+c.code)
		s.play("search={path: own.py}", "reward="+c.reward)
		require.Equal(t, c.inOneCall, *lastRows(t, s.dir)[0].Reward, c.code)
	}

	s.write("own.py", begin+credit)
	s.write("flaky.py", "import itertools\ncalls = itertools.count()\ndef score(response):\n    return None if next(calls) == 9 else 1\n")
	sum := s.playWithFailures("search={path: own.py}", "reward={path: flaky.py, on_error: skip}")
	require.Contains(t, fmt.Sprint(sum.Warnings), "reads_rewards = True")
}

func TestPythonSearchRefusesKeys(t *testing.T) {
	for key, want := range map[string]string{
		"search.budget.turns=2": "budget: turns is too small", "search.order=arrival": "whole rounds", "search.gate.width=2": "decides itself",
	} {
		_, err := newSearcher(t, "halves").try(key)
		require.ErrorContains(t, err, want)
	}
}

func TestPythonSearchNamesItsMistakes(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	patient := python.New(python.Config{Workers: 1, Limit: time.Hour})
	defer func() { require.NoError(t, patient.Close()) }()
	impatient := python.New(python.Config{Workers: 1, Limit: 2 * time.Second})
	defer func() { require.NoError(t, impatient.Close()) }()
	const first = "[path] = await t.expand([t.root]); "
	for i, c := range []struct{ code, want string }{
		{"t.expand([t.root])", "check at the start.*py:3.*without an `await`"},
		{"pass", "check at the start.*py:2.*played nothing"},
		{"await t.expand(t.root)", "check at the start.*py:3.*a list of nodes"},
		{"await t.expand([t.root], steps=-1)", "check at the start.*py:3.*steps is -1"},
		{"await t.expand([t.root], steps=1, train=False)", "check at the start.*py:3.*an untrained rollout runs to the end"},
		{"list(asyncio.as_completed([t.expand([t.root])]))", "check at the start.*py:3.*random order"},
		{"t.root.messages", "check at the start.*py:3.*after the first"},
		{"while True: await t.expand([])", "check at the start.*py:3.*nothing to play"},
		{first + "await t.expand([path])", "check at the start.*py:3.*got a list"},
		{first + "path[0].score", "check at the start.*py:3.*no `score`"},
		{first + "getattr(path[0], 'REWARD'.lower())", "check at the start.*py:3.*reads_rewards = True"},
		{first + "asyncio.create_task(asyncio.sleep(999))", "check at the start.*py:2.*before a task"},
		{first + "await asyncio.sleep(999)", "check at the start.*py:3.*python.limit"},
		{first + "int(path[0].text)", "^<nil>.*made-up turns.*py:3: ValueError"},
		{first + "await asyncio.wait([asyncio.create_task(asyncio.sleep('x'))])", "^<nil>.*TypeError"},
	} {
		host := patient
		if strings.HasSuffix(c.want, "python.limit") {
			host = impatient
		}
		var warned strings.Builder
		file := textFile(t, fmt.Sprintf("bad%d.py", i), "import asyncio\nasync def search(t):\n    "+c.code+"\n")
		own, err := (&method.Job{Python: host, Notice: &warned}).NewSearch(t.Context(), method.Config{Path: file}, search.Cost{Leaves: 8})
		require.NoError(t, err)
		tree, err := search.New(search.NewTree("", rollout.Task{}), own.Strategy(), search.Config{})
		require.NoError(t, err)
		_, err = wiring.RehearseSearch(t.Context(), nil, tree, search.Checkpoint{})
		err = own.JudgeRehearsal(err)
		require.Regexp(t, "(?s)"+c.want, fmt.Sprint(err, warned.String()), c.code)
	}
}

// After a W the true value of a walk is 0, and before it at least (2/3)^3.
func TestPythonSearchBisectionNamesTheTrueStep(t *testing.T) {
	s := newSearcher(t, "bisects")
	s.play("search.budget.leaves=1000")
	steps := map[int]bool{}
	for _, line := range s.noted() {
		var named struct {
			Moves string
			Step  int
		}
		require.NoError(t, json.Unmarshal([]byte(line), &named))
		require.Equal(t, strings.Index(named.Moves, "W"), named.Step, line)
		steps[named.Step] = true
	}
	require.Len(t, steps, walkLength)
}

func TestPythonSearchRivalsWriteTheirOwnNotes(t *testing.T) {
	s := newSearcher(t, "halves")
	require.Equal(t, 6*4*4, s.play("context=notes.py", "search=rival_notes.py").Rewind.Branches)
	for _, tree := range walksOf(t, s.dir) {
		for _, rival := range tree[4:] {
			var trained []dataset.TurnInfo
			for _, row := range rival.rows {
				for _, turn := range row.Info.Turns {
					if row.LossMask[turn.At] == 1 {
						trained = append(trained, turn)
					}
				}
			}
			require.Len(t, trained, 3, "the notes, and the two moves after them")
			require.NotNil(t, trained[0].Fold)
		}
	}
}

// Without a search, 8 of 27 walks begin with three right moves.
func TestPythonSearchFollowsAStepScorer(t *testing.T) {
	s := newSearcher(t, "halves")
	s.write("scorer.py", "def value(nodes):\n    return [float('W' not in str(n.messages[1:])) for n in nodes]\n")
	for _, own := range []string{"{path: step_beam.py, args: {keep: 1, children: 8}}", "particle_filter.py"} {
		require.Equal(t, 6*8, s.play("value=scorer.py", "search="+own).Finished)
		for _, tree := range walksOf(t, s.dir) {
			for _, w := range tree {
				require.Equal(t, "RRR", w.moves[:3], own)
				require.True(t, w.rows[0].OutcomeAdaptive)
			}
		}
	}
}

func TestPythonSearchRefusesAProgram(t *testing.T) {
	s := newSearcher(t, "halves")
	_, _, err := openJob(t, cmd.Builtin(), "7", fmt.Sprintf("tasks: %q, reward: exact, player: {kind: program, command: [sh]}, python: {workers: 1}, search: %q",
		s.beside("tasks.jsonl"), s.beside("omegaprm.py")))
	require.ErrorContains(t, err, "the search python stops on the way")
}
