package jobs

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/cmd/internal/cli/evaluate"
	"focus/cmd/internal/job"
	"focus/internal/batch/tally"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
)

const untilSolvedKeys = "credit: drgrpo, search: {kind: rewind, size: 1, branches: 1, until_solved: true}"

// checkRepeated knows from the moves alone what untilSolvedKeys must have written, and what it has cost.
func checkRepeated(t *testing.T, dir string) (want tally.SolvedTasks) {
	t.Helper()
	deepest := 0
	for _, tree := range walksOf(t, dir) {
		var parent *walked
		mistake, stuck := -1, 0
		// Rollouts are compared if they begin after the same turn, which its seed names.
		compared := map[string][]*walked{"root": tree[:1]}
		for i, b := range tree[1:] {
			last := strings.Index(tree[i].moves, "W")
			require.GreaterOrEqual(t, last, 0, "a success ends the search")
			stuck++
			if last > mistake {
				stuck = 0
			}
			if last >= mistake {
				parent, mistake = tree[i], last
			}
			kept := mistake
			if stuck%2 == 0 {
				kept = max(0, mistake-(1<<(stuck/4)-1))
			}
			require.Equal(t, &kept, b.rows[0].Info.RewoundTo)
			was, is := parent.turns[kept], b.turns[kept]
			require.Equal(t, was.row.TokenIDs[:was.At], is.row.TokenIDs[:is.At], "the branch is asked what its parent was")
			start := ""
			if kept > 0 {
				start = fmt.Sprint(b.turns[kept-1].Seed)
			}
			compared[start] = append(compared[start], b)
		}
		require.Equal(t, 1.0, walkReward(tree[len(tree)-1].moves))
		for _, group := range compared {
			want.Tokens += checkCompared(t, group)
		}
		deepest = max(deepest, len(compared))
		want.Tasks++
		want.Solved++
	}
	require.GreaterOrEqual(t, deepest, 3, "no branch was rewound")
	return want
}

// checkCompared checks that each rollout trains its own turns, against these others. It returns the tokens of those turns.
func checkCompared(t *testing.T, group []*walked) (tokens int64) {
	t.Helper()
	mean := 0.0
	for _, w := range group {
		mean += walkReward(w.moves) / float64(len(group))
	}
	for _, w := range group {
		require.Equal(t, walkReward(w.moves), *w.rows[0].Reward, w.moves)
		for i, turn := range w.turns {
			own := turn.row.Info.RewoundTo == nil || i >= *turn.row.Info.RewoundTo
			require.Equal(t, own, turn.row.LossMask[turn.At] == 1, "turn %d of %s", i, w.moves)
			if own {
				require.InDelta(t, walkReward(w.moves)-mean, turn.row.Advantages[turn.At], 1e-6)
				tokens += int64(turn.N)
			}
		}
	}
	return tokens
}

func (w *walker) focus(args ...string) string {
	var out, errs strings.Builder
	require.Equal(w.t, cmd.ExitDone, cmd.Run(w.t.Context(), w.registry(), args, &out, &errs), errs.String())
	return out.String()
}

// runStopped stops a job at a request to the policy, and then resumes it.
func (w *walker) runStopped(stopAt int64, dir string, set ...string) job.Summary {
	ctx, stop := context.WithCancel(w.t.Context())
	defer stop()
	var n atomic.Int64
	w.seen = func(string) error {
		if n.Add(1) == stopAt {
			stop()
			return context.Canceled
		}
		return nil
	}
	first, _ := w.run(ctx, dir, append(set, "run.concurrency=1")...)
	require.True(w.t, first.Stopped)
	sum, err := w.run(w.t.Context(), dir, set...)
	require.NoError(w.t, err)
	return sum
}

func TestRewindsRepeatUntilEachTaskIsSolved(t *testing.T) {
	w, dir := newWalker(t, "env: walk, reward: first, "+untilSolvedKeys), newDir(t)
	sum, err := w.run(t.Context(), dir)
	require.NoError(t, err)
	require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
	require.Equal(t, checkRepeated(t, dir), sum.SolvedTasks)
	require.Equal(t, sum.Finished-6, sum.Rewind.Rewound)

	exported := strings.Split(strings.TrimSpace(w.focus("export", dir, "--reward", "1")), "\n")
	require.Len(t, exported, 6)
	for _, line := range exported {
		require.Equal(t, `["R","R","R","R"]`, gjson.Get(line, `messages.#(role=="assistant")#.content`).Raw, "a success is exported whole")
	}

	resumed := w.runStopped(sum.Turns/2, newDir(t))
	require.Equal(t, sum.Verified.Digest, resumed.Verified.Digest)
	require.Equal(t, sum.SolvedTasks, resumed.SolvedTasks)
}

func TestAJudgeNamesTheTurnsOfRepeatedRewinds(t *testing.T) {
	j := newWalkJudge(t, func(_ gjson.Result, right string) string { return right })
	w, dir := newWalker(t, "env: walk, "+untilSolvedKeys), newDir(t)
	sum, err := w.run(t.Context(), dir, "search.judge.url="+j.url)
	require.NoError(t, err)
	checkRepeated(t, dir)
	requireNoMarks(t, dir)
	require.Equal(t, sum.Finished-6, sum.Rewind.Judged)

	sum, err = w.run(t.Context(), newDir(t), "search.judge.url="+j.url, "search.size=2", "search.branches=3")
	require.NoError(t, err)
	require.Equal(t, sum.Rewind.Branches, 3*sum.Rewind.Rewound, "a round follows one of the rollouts that were judged")
}

// Each command adds a number that cannot be repeated to a file, so the rows show which files each turn has had.
func TestRepeatedRewindsInATerminal(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	j := newWalkJudge(t, func(_ gjson.Result, right string) string { return right })
	w := newWalker(t, fmt.Sprintf("env: terminal, sandbox: {dir: %s}, agent: {max_steps: %d}, %s", t.TempDir(), walkLength, untilSolvedKeys))
	w.write("tasks.jsonl", strings.Repeat(`{"prompt": "Walk.", "test": "echo @$(cat log)@; test -s log && ! grep -q W log"}`+"\n", 6))
	w.reply = func(_ scripted.Call, move string) string {
		return "```bash\nprintf " + move + "-$RANDOM$RANDOM, >> log; echo @$(cat log)@\n```"
	}
	dir := newDir(t)
	sum := w.runStopped(40, dir, "search.judge.url="+j.url)
	require.Zero(t, sum.Failed)
	checkRepeated(t, dir)
	file := regexp.MustCompile(`@((?:[RW]-\d+,)+)@`)
	for _, tree := range walksOf(t, dir) {
		for _, walk := range tree {
			row := walk.rows[len(walk.rows)-1]
			tested := file.FindStringSubmatch(row.Info.Volatile.Report)[1]
			require.Equal(t, walk.moves, strings.Join(moveInReply.FindAllString(tested, -1), ""))
			for _, shown := range file.FindAllStringSubmatch(rowText(row.TokenIDs), -1) {
				require.True(t, strings.HasPrefix(tested, shown[1]), "the tests got %s after %s", tested, shown[1])
			}
		}
	}
}

func TestRepeatedRewindsCloseTheSessionsThatTheyLeaveBehind(t *testing.T) {
	const branches, turns = 20, 8
	l := newLists(t, nil)
	var most atomic.Int64
	l.stop = func(int64) {
		_, open := l.env.Count()
		most.Store(max(most.Load(), int64(open)))
	}
	sum, _, err := l.run(t.Context(), newDir(t), "tasks={path: "+l.file+"}",
		fmt.Sprintf("search={kind: rewind, size: 1, branches: 1, until_solved: true, solved_above: 99, budget: {leaves: %d}}", 1+branches))
	require.NoError(t, err)
	require.Equal(t, branches, sum.Rewind.Branches)
	require.LessOrEqual(t, most.Load(), int64(3*turns))
	_, open := l.env.Count()
	require.Zero(t, open)
	require.NoError(t, l.env.Misused())
}

func TestRepeatedRewindsRefuseKeysThatWouldDoNothing(t *testing.T) {
	w := newWalker(t, "env: walk, reward: first, "+untilSolvedKeys)
	for want, set := range map[string][]string{
		"leaves no room for a branch":            {"search.budget.leaves=1"},
		"set tasks.start.solved_above: 0.9":      {"tasks.start.own=true", "search.solved_above=0.9"},
		"search.solved_above is 0.5: set tasks.": {"tasks.start={own: true, solved_above: 0.9}"},
	} {
		var out, errs strings.Builder
		args := []string{"run", w.file, "--out", newDir(t)}
		for _, one := range set {
			args = append(args, "--set", one)
		}
		require.Equal(t, cmd.ExitRefused, cmd.Run(t.Context(), w.registry(), args, &out, &errs))
		require.Contains(t, errs.String(), want)
	}
}

func TestTasksStartFromTheSuccessesThatTheSearchFinds(t *testing.T) {
	w, dir := newWalker(t, "env: walk, reward: first, "+untilSolvedKeys), newDir(t)
	set := []string{"tasks.epochs=3", "tasks.start.own=true", "search.size=2"}
	sum, err := w.run(t.Context(), dir, set...)
	require.NoError(t, err)
	require.Empty(t, w.warned)
	starts, late := startsIn(t, dir), 0
	for _, tree := range walksOf(t, dir) {
		row := tree[0].rows[0]
		easy := walkReward(tree[0].moves)+walkReward(tree[1].moves) == 2
		if row.Info.Task.Draw == 0 {
			require.Equal(t, []bool{true, !easy}, []bool{row.GivenTurns == 0, starts[string(row.TaskID)][1] == walkLength-1})
		}
		if row.GivenTurns == 0 {
			continue
		}
		late++
		require.Len(t, tree, 2, "a task with a success is not searched")
		require.Contains(t, rowText(row.TokenIDs[:row.PromptLen]), "["+strings.Repeat("R", int(row.GivenTurns))+"]")
		if late == 1 {
			require.Contains(t, w.focus("replay", dir, string(row.RolloutID)), fmt.Sprintf("reward %g", *row.Reward))
		}
	}
	require.Positive(t, late)
	require.Equal(t, 3*6-late, sum.SolvedTasks.Tasks, "a late start solves no task")
	require.Equal(t, sum.Verified.Digest, w.runStopped(sum.Turns*3/4, newDir(t), set...).Verified.Digest)
}

// checkMistakes knows from the moves alone the advantages of `credit: {kind: mistake, base: drgrpo}`.
func checkMistakes(t *testing.T, dir string) (failed int) {
	t.Helper()
	for _, group := range walksOf(t, dir) {
		mean := 0.0
		for _, w := range group {
			mean += walkReward(w.moves) / float64(len(group))
		}
		require.Equal(t, mean == 1, group[0].rows[0].Info.ZeroSpread)
		if mean == 1 {
			continue // it may be dropped
		}
		for _, w := range group {
			want := slices.Repeat([]float64{1 - mean}, len(w.moves))
			if mistake := strings.Index(w.moves, "W"); mistake >= 0 {
				clear(want)
				want[mistake] = -mean - 1
				failed++
			}
			for i, turn := range w.turns {
				require.InDelta(t, want[i], turn.row.Advantages[turn.At], 1e-6, "turn %d of %s", i, w.moves)
			}
		}
	}
	require.Positive(t, failed)
	return failed
}

const mistakeKeys = "env: walk, search: {kind: group, size: 3}, credit: {kind: mistake, base: drgrpo}"

func TestTheCreditMistakePunishesTheNamedTurn(t *testing.T) {
	slowtest.Mark(t)
	w := newWalker(t, "reward: first, "+mistakeKeys)
	given := strings.Repeat(`{"role": "assistant", "content": "R"}, `, 3)
	w.write("tasks.jsonl", strings.Repeat(`{"prompt": "Walk.", "solved": [`+given+`{"role": "assistant", "content": "R"}]}`+"\n", 6))
	for _, set := range [][]string{
		{"credit.drop_zero_spread=true"},
		{"context={kind: summarize, trigger: {kind: prompt_tokens, max: 80}}"},
		{"tasks.start={column: solved, step: 2, ignore: '.*'}"},
		{"credit={kind: combine, terms: [{method: {kind: mistake, base: drgrpo}}]}"},
	} {
		dir := newDir(t)
		sum, err := w.run(t.Context(), dir, set...)
		require.NoError(t, err)
		require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
		require.Equal(t, checkMistakes(t, dir), sum.Mistakes.Named, set)
	}

	sum, err := w.run(t.Context(), newDir(t), "search.solved_above=-1")
	require.NoError(t, err)
	require.Zero(t, sum.Mistakes, "a rollout that succeeds has mended its mistake")
}

func TestAJudgeNamesTheMistakesForTheCredit(t *testing.T) {
	j := newWalkJudge(t, func(_ gjson.Result, right string) string { return right })
	w, dir := newWalker(t, mistakeKeys), newDir(t)
	_, err := w.run(t.Context(), dir, "credit.judge.url="+j.url)
	require.NoError(t, err)
	require.Len(t, j.asked, checkMistakes(t, dir))
	requireNoMarks(t, dir)

	// The search and the credit share their judge, which reads no rollout twice.
	clear(j.asked)
	rewinds := "search={kind: rewind, size: 2, branches: 2, judge: {url: '" + j.url + "'}}"
	sum, err := w.run(t.Context(), newDir(t), rewinds)
	require.NoError(t, err)
	require.Equal(t, sum.Finished-sum.Solved-sum.Rewind.Solved, sum.Mistakes.Named)
	for _, times := range j.asked {
		require.Equal(t, 1, times)
	}
	_, err = w.run(t.Context(), newDir(t), rewinds, "credit.judge.url="+j.url)
	require.ErrorContains(t, err, "the job has one in search.judge")
}

// The judge names turn 2 or, if the last move is wrong, turn 0. A branch from turn 2 has not sampled turn 0.
func TestABranchIsNotSparedForAMistakeThatItShares(t *testing.T) {
	j := newWalkJudge(t, func(material gjson.Result, _ string) string {
		if material.Get("turns.3.reply").Str == "W" {
			return "Mistake turn: 0"
		}
		return "Mistake turn: 2"
	})
	w, dir := newWalker(t, mistakeKeys), newDir(t)
	w.write("tasks.jsonl", strings.Repeat(`{"prompt": "Walk."}`+"\n", 24))
	_, err := w.run(t.Context(), dir, "search={kind: rewind, size: 1, branches: 4, judge: {url: '"+j.url+"'}}")
	require.NoError(t, err)
	punished := 0
	for _, tree := range walksOf(t, dir) {
		solved := slices.ContainsFunc(tree, func(w *walked) bool { return walkReward(w.moves) == 1 })
		for _, b := range tree[1:] {
			if last := b.turns[3]; solved && *last.row.Info.RewoundTo == 2 && b.moves[3] == 'W' {
				require.Negative(t, last.row.Advantages[last.At])
				punished++
			}
		}
	}
	require.Positive(t, punished)
}

func TestTheCreditMistakeWithoutAnybodyWhoNamesATurn(t *testing.T) {
	code, _, errs := focus(t, "run", jobFile(t, "{tasks: {count: 1}, env: countdown, policy: tinylm, credit: mistake}"), "--out", newDir(t))
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, errs, "add credit.judge")

	w, dir := newWalker(t, mistakeKeys), newDir(t)
	sum, err := w.run(t.Context(), dir)
	require.NoError(t, err)
	for _, group := range walksOf(t, dir) {
		checkCompared(t, group)
	}
	require.Equal(t, map[string]int{"no_turn_named": 18 - sum.Solved}, sum.Mistakes.Unnamed)
	require.Contains(t, strings.Join(w.warned, "\n"), "has punished no turn")
}

func TestEvaluationsCountTheTokensOfSolvedTasks(t *testing.T) {
	slowtest.Mark(t)
	w := newWalker(t, "env: walk, reward: first, "+untilSolvedKeys)
	solved := func(flags ...string) (tally.SolvedTasks, string) {
		dir := newDir(t)
		var report evaluate.Report
		require.NoError(t, json.Unmarshal([]byte(w.focus(append([]string{"eval", w.file, "--json", "--out", dir}, flags...)...)), &report))
		return report.Results[0].SolvedTasks, dir
	}
	got, dir := solved("--rollouts", "2")
	want := tally.SolvedTasks{Tasks: 6, Tokens: 6 * 2 * walkLength * 2}
	for _, group := range walksOf(t, dir) {
		want.Solved += int(max(walkReward(group[0].moves), walkReward(group[1].moves)))
	}
	require.Equal(t, want, got)
	require.Contains(t, w.focus("eval", w.file, "--rollouts", "2"), fmt.Sprintf("solved %d of 6 tasks with 96 generated tokens, or one for each %d tokens", want.Solved, 96/want.Solved))

	got, _ = solved("--above", "1")
	require.Zero(t, got.Solved)
	var report evaluate.Report
	require.NoError(t, json.Unmarshal([]byte(w.focus("eval", w.file, "--json", "--keep-search")), &report))
	require.Equal(t, []int{6, 6}, []int{report.Results[0].SolvedTasks.Solved, report.Results[0].Scored}, "only the solved tasks count the branches")
	require.NotContains(t, strings.Join(report.Warnings, "\n"), "biased")
	require.Contains(t, w.focus("eval", w.file, "--json", "--keep-search", "--set", "search={kind: group, size: 2, until_spread: 4}"), "biased")
}
