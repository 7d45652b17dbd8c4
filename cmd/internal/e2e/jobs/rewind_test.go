package jobs

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/cli/evaluate"
	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/env"
	"focus/env/reward"
	"focus/internal/fault/notice"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// A walk has four moves, each R or W. It succeeds if none is W. Each answer shows the moves so far.
const walkLength = 4

func walkEnv(none) (env.Env, error) {
	return env.NewToolEnv(env.ToolConfig[string]{
		Name: "walk",
		Open: func(_ context.Context, task rollout.Task) (string, []rollout.Message, error) {
			return "", task.Messages, nil
		},
		Reply: func(_ context.Context, c env.Call[string], move string) (env.Effect[string], error) {
			out := env.Effect[string]{State: c.State + move, Result: "[" + c.State + move + "]"}
			out.Done = len(out.State) == walkLength
			if out.Done {
				out.Outcome = new(walkReward(out.State))
			}
			return out, nil
		},
	})
}

func walkReward(moves string) float64 {
	if strings.Contains(moves, "W") {
		return 0
	}
	return 1
}

// walker is a job file with a policy that walks, and a reward `first` that names the first W.
type walker struct {
	t    *testing.T
	file string
	// reply turns a move into a reply. seen gets each prompt, and can end the request.
	reply  func(c scripted.Call, move string) string
	seen   func(prompt string) error
	warned []string
}

func newWalker(t *testing.T, keys string) *walker {
	w := &walker{t: t, reply: func(_ scripted.Call, move string) string { return move }, seen: func(string) error { return nil }}
	w.file = jobFile(t, "{tasks: tasks.jsonl, policy: walker, "+keys+"}")
	w.write("tasks.jsonl", strings.Repeat(`{"prompt": "Walk.", "answer": "TRUTH-MARK"}`+"\n", 6))
	return w
}

func (w *walker) write(name, text string) {
	require.NoError(w.t, os.WriteFile(filepath.Join(filepath.Dir(w.file), name), []byte(text), 0o600))
}

func (w *walker) registry() *cmd.Registry {
	r := cmd.Builtin()
	cmd.RegisterEnv(r, "walk", "", walkEnv)
	cmd.RegisterPolicy(r, "walker", "", func(none) (policy.Policy, error) {
		return scripted.New(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			move := string("WRR"[uint64(c.Sampling.Seed)%3])
			return append(scripted.Encode(w.reply(c, move)), scripted.IMEnd), w.seen(c.Text())
		}), nil
	})
	cmd.RegisterReward(r, "first", "", func(none) (reward.Reward, error) {
		return reward.Reward{Name: "first", ReadsEnv: true, Score: func(_ context.Context, samples []reward.Sample) (out []reward.Score) {
			for _, s := range samples {
				moves := strings.Trim(s.Completion[len(s.Completion)-1].Content, "[]")
				out = append(out, reward.Score{Value: s.Outcome, Extra: fmt.Appendf(nil, `{"mistake_turn": %d}`, strings.Index(moves, "W"))})
			}
			return out
		}}, nil
	})
	return r
}

func (w *walker) run(ctx context.Context, out string, set ...string) (job.Summary, error) {
	plan, err := job.Load(w.registry(), w.file, set)
	require.NoError(w.t, err)
	plan.Warnings.Listen(func(warning notice.Warning) { w.warned = append(w.warned, warning.Text) })
	return plan.Run(ctx, job.Options{Out: out, Resume: true})
}

// walked is a rollout as its rows show it.
type walked struct {
	rows  []*dataset.Sample
	moves string
	// turns are those of the task, each with its row.
	turns []walkedTurn
}

type walkedTurn struct {
	dataset.TurnInfo
	row *dataset.Sample
}

func rowText(ids []rollout.TokenID) string { return string(scripted.Bytes{}.AppendBytes(nil, ids)) }

var moveInReply = regexp.MustCompile(`\b[RW]\b`)

// walksOf returns the rollouts of each tree, in the order of their numbers.
func walksOf(t *testing.T, dir string) map[rollout.TreeID][]*walked {
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	trees := map[rollout.TreeID][]*walked{}
	for s, err := range run.Samples() {
		require.NoError(t, err)
		if s.Row == 0 {
			trees[s.TreeID] = append(trees[s.TreeID], &walked{})
		}
		w := trees[s.TreeID][len(trees[s.TreeID])-1]
		w.rows = append(w.rows, s)
		for _, turn := range s.Info.Turns {
			if turn.Fold == nil {
				w.moves, w.turns = w.moves+moveInReply.FindString(rowText(s.TokenIDs[turn.At:turn.At+turn.N])), append(w.turns, walkedTurn{turn, s})
			}
		}
	}
	for _, tree := range trees {
		slices.SortFunc(tree, func(a, b *walked) int {
			return strings.Compare(fmt.Sprintf("%5s", a.rows[0].Info.Branch), fmt.Sprintf("%5s", b.rows[0].Info.Branch))
		})
	}
	return trees
}

// checkRewound knows from the moves alone what a job with `credit: drgrpo` must have written, if it rewinds
// up to `most` failed rollouts to their first W. It returns the number of branches.
func checkRewound(t *testing.T, dir string, size, most, branches int, anyFails bool) (total int) {
	t.Helper()
	for _, tree := range walksOf(t, dir) {
		roots, rest := tree[:size], tree[size:]
		failed := slices.DeleteFunc(slices.Clone(roots), func(w *walked) bool { return walkReward(w.moves) == 1 })
		if !anyFails && len(failed) < size {
			failed = nil
		}
		failed = failed[:min(most, len(failed))]
		require.Len(t, rest, len(failed)*branches)
		compared := map[*walked][]*walked{nil: roots}
		fromRoot := &walked{}
		for i, b := range rest {
			parent := failed[i/branches]
			kept := strings.Index(parent.moves, "W")
			require.Equal(t, &kept, b.rows[0].Info.RewoundTo)
			was, is := parent.turns[kept], b.turns[kept]
			require.Equal(t, parent.moves[:kept], b.moves[:kept])
			require.Equal(t, was.row.TokenIDs[:was.At], is.row.TokenIDs[:is.At], "the branch is asked what its parent was")
			if kept == 0 {
				parent = fromRoot
			}
			compared[parent] = append(compared[parent], b)
		}
		for parent, group := range compared {
			mean := 0.0
			for _, w := range group {
				mean += walkReward(w.moves) / float64(len(group))
			}
			for _, w := range group {
				require.Len(t, w.moves, walkLength)
				require.Equal(t, walkReward(w.moves), *w.rows[0].Reward, w.moves)
				require.True(t, w.rows[0].OutcomeAdaptive)
				require.Equal(t, parent == nil, w.rows[0].Info.RewoundTo == nil)
				for i, turn := range w.turns {
					own := parent == nil || i >= *w.rows[0].Info.RewoundTo
					require.Equal(t, own, turn.row.LossMask[turn.At] == 1, "turn %d of %s", i, w.moves)
					if own {
						require.InDelta(t, walkReward(w.moves)-mean, turn.row.Advantages[turn.At], 1e-6)
						require.InDelta(t, 1, turn.row.Weights[turn.At], 1e-6)
					}
				}
			}
		}
		total += len(rest)
	}
	require.Positive(t, total)
	return total
}

func TestRewindBranchesWhereTheRewardSays(t *testing.T) {
	slowtest.Mark(t)
	w := newWalker(t, "env: walk, reward: first, credit: drgrpo, search: {kind: rewind, size: 2, branches: 3}")
	dir := newDir(t)
	sum, err := w.run(t.Context(), dir)
	require.NoError(t, err)
	require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
	require.Equal(t, checkRewound(t, dir, 2, 1, 3, false), sum.Rewind.Branches)
	require.Equal(t, 12, sum.Scored, "the reward of the run leaves out the branches")
	require.Empty(t, w.warned)
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	parts, err := run.Indexes()
	require.NoError(t, err)
	for _, task := range dataset.Tasks(parts, dataset.Query{}) {
		require.Equal(t, 2, task.Scored, "and so does pass@k")
		require.EqualValues(t, 2, task.Part.Trees[task.Part.Rollouts[task.Members[0]].Tree].Scored, "and the term mean of a query")
	}
	shown := dataset.Summarize(parts, dataset.Query{}, 0)
	require.Equal(t, []int{sum.Scored, sum.Solved}, []int{shown.Scored, shown.Positive}, "inspect and view say what the run said")
	require.InDelta(t, sum.Reward/12, shown.MeanReward, 1e-9)
	for _, tree := range walksOf(t, dir) {
		require.Empty(t, tree[0].rows[0].Info.Rewards[0].Extra, "the turn is no metric")
	}

	dir = newDir(t)
	_, err = w.run(t.Context(), dir, "search.when=any_fails", "search.rewinds=2", "search.size=3", "context={kind: keep_recent, keep: 2, trigger: {kind: prompt_tokens, max: 60}}")
	require.NoError(t, err)
	checkRewound(t, dir, 3, 2, 3, true)

	sum, err = w.run(t.Context(), newDir(t), "search.solved_above=-1")
	require.NoError(t, err)
	require.Equal(t, 12, sum.Finished)

	sum, err = w.run(t.Context(), newDir(t), "search.size=8", "search.pilot=2", "credit.drop_zero_spread=true", "credit.drop_by=acc")
	require.NoError(t, err)
	require.Positive(t, sum.Rewind.Rewound, "a pilot that fails is rewound")
}

// The turn counts the given ones too.
func TestRewindAfterAGivenStart(t *testing.T) {
	w := newWalker(t, "env: walk, reward: first, search: {kind: rewind, size: 1, branches: 2}")
	w.write("tasks.jsonl", strings.Repeat(`{"prompt": "Walk.", "solved": [`+strings.Repeat(`{"role": "assistant", "content": "R"}, `, 3)+`{"role": "assistant", "content": "R"}]}`+"\n", 12))
	dir := newDir(t)
	sum, err := w.run(t.Context(), dir, "tasks={path: "+filepath.Join(filepath.Dir(w.file), "tasks.jsonl")+", start: {column: solved, step: 2, ignore: '.*'}}")
	require.NoError(t, err)
	require.Positive(t, sum.Rewind.Rewound)
	for _, tree := range walksOf(t, dir) {
		for _, b := range tree[1:] {
			require.Equal(t, 2+strings.Index(tree[0].moves, "W"), *b.rows[0].Info.RewoundTo)
		}
	}
}

// If the parent is left out, nobody trains its turns.
func TestRewoundPrefixIsOnlyContext(t *testing.T) {
	w := newWalker(t, "env: walk, reward: first, credit: {kind: drgrpo, overlong: mask}, agent: {max_tokens: 4}, search: {kind: rewind, size: 1, branches: 4}")
	w.reply = func(_ scripted.Call, move string) string { return strings.Replace(move, "W", "W     ", 1) }
	w.write("tasks.jsonl", strings.Repeat(`{"prompt": "Walk."}`+"\n", 12))
	dir, trained := newDir(t), 0
	_, err := w.run(t.Context(), dir)
	require.NoError(t, err)
	for _, tree := range walksOf(t, dir) {
		for _, b := range tree[1:] {
			for i, turn := range b.turns {
				require.Equal(t, turn.row.Valid && i >= *turn.row.Info.RewoundTo, turn.row.LossMask[turn.At] == 1)
				trained += int(turn.row.LossMask[turn.At]) * min(1, *turn.row.Info.RewoundTo)
			}
		}
	}
	require.Positive(t, trained)
}

func TestRewindWithoutAnybodyWhoNamesATurn(t *testing.T) {
	code, _, errs := focus(t, "run", jobFile(t, "{tasks: {count: 1}, env: countdown, policy: tinylm, search: rewind}"), "--out", newDir(t))
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, errs, "nothing in this job can name one")

	w := newWalker(t, "env: walk, search: {kind: rewind, size: 1}")
	sum, err := w.run(t.Context(), newDir(t))
	require.NoError(t, err)
	require.Equal(t, map[string]int{"no_turn_named": 6 - sum.Solved}, sum.Rewind.NoBranch)
	require.Contains(t, strings.Join(w.warned, "\n"), "nothing has named a turn")

	_, err = job.Load(w.registry(), w.file, []string{"search={kind: rewind, size: 0, branches: 1, rewinds: 0, when: never, judge: {temperature: 3}}"})
	for _, want := range []string{"size is 0", "branches is 1", "rewinds is 0", `when is "never"`, "url", "temperature"} {
		require.ErrorContains(t, err, want)
	}
}

func TestEvaluationOfARewindJobHasNoBranches(t *testing.T) {
	w := newWalker(t, "env: walk, search: {kind: rewind, judge: {url: 'http://127.0.0.1:1'}}")
	var out, errs strings.Builder
	require.Equal(t, cmd.ExitDone, cmd.Run(t.Context(), w.registry(), []string{"eval", w.file, "--json", "--rollouts", "2"}, &out, &errs), errs.String())
	var report evaluate.Report
	require.NoError(t, json.Unmarshal([]byte(out.String()), &report))
	require.Equal(t, 12, report.Results[0].Scored)
}

const pythonWalk = `
class Walk:
    def reset(self, **row):
        self.moves = ""

    def step(self, move):
        self.moves += move
        done, first = len(self.moves) == LENGTH, self.moves.find("W")
        score = float(done and first < 0)
        named = {"score": score, "mistake_turn": first if done and first >= 0 else None}
        return RESULT
`

const toolWalk = `
class Walk:
    def reset(self, **row):
        self.moves = ""

    def move(self, to: str) -> str:
        """Makes a move."""
        self.moves += to
        return self.moves

    def get_reward(self):
        return {"score": float("W" not in self.moves), "mistake_turn": self.moves.find("W")}
`

// After a fold the reward sees only the last replies.
const walkScore = `
def compute_score(completion, first_turn):
    moves = completion[-1]["content"].strip("[]")
    assert first_turn + sum(m["role"] == "assistant" for m in completion) == len(moves)
    return {"score": float("W" not in moves), "mistake_turn": moves.find("W")}
`

func TestRewindInPython(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	game := func(result string) string {
		return strings.NewReplacer("LENGTH", fmt.Sprint(walkLength), "RESULT", `f"[{self.moves}]", `+result).Replace(pythonWalk)
	}
	const folds = ", context: {kind: summarize, trigger: {kind: prompt_tokens, max: 80}}"
	blamingTool := strings.NewReplacer("return self.moves", `return {"result": self.moves, "mistake_turn": to == "W" and "this"}`, `self.moves.find("W")`, "None").Replace(toolWalk)
	for _, c := range []struct{ name, keys, source string }{
		{"a tool, replayed", "env: {kind: python, path: walk.py, branching: replay}, parser: hermes, agent: {max_steps: 4, final_answer: false}", blamingTool},
		{"the reward of step, copied", "env: {kind: python, path: walk.py, branching: copy}", game("named, done")},
		{"info, replayed, with folds", "env: {kind: python, path: walk.py, branching: replay}" + folds, game(`score, done, False, {"mistake_turn": "this"} if move == "W" else {}`)},
		{"get_reward after a limit", "env: {kind: python, path: walk.py, branching: replay}, parser: hermes, agent: {max_steps: 4, final_answer: false}", toolWalk},
		{"a function, after some folds", "env: walk, warnings: {env-reward-unused: ignore}, reward: walk.py" + folds, walkScore},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWalker(t, c.keys+", python: {workers: 1}, credit: drgrpo, search: {kind: rewind, size: 2, branches: 2}")
			w.write("walk.py", c.source)
			if c.source == toolWalk || c.source == blamingTool {
				w.reply = func(_ scripted.Call, move string) string {
					return "<tool_call>\n{\"name\": \"move\", \"arguments\": {\"to\": \"" + move + "\"}}\n</tool_call>"
				}
			}
			dir := newDir(t)
			sum, err := w.run(t.Context(), dir)
			require.NoError(t, err)
			require.Equal(t, strings.Contains(c.keys, folds), sum.Verified.Kinds[dataset.KindFold] > 0)
			checkRewound(t, dir, 2, 1, 2, false)

			// The log now has the environment's answers, with their turns.
			plan, err := job.Load(w.registry(), w.file, nil)
			require.NoError(t, err)
			again := newDir(t)
			require.NoError(t, plan.Reuse(dir, again))
			reused, err := plan.Run(t.Context(), job.Options{Out: again})
			require.NoError(t, err)
			require.Equal(t, sum.Verified.Digest, reused.Verified.Digest)
		})
	}
}

// Each move takes two segments: its letter, and the token that ends the reply.
func TestAMistakeIsAWholeReplyInSegments(t *testing.T) {
	w := newWalker(t, "env: walk, reward: first, context: {kind: segments, tokens: 1}, credit: {kind: mistake, base: drgrpo, singleton: raw}, agent: {max_steps: 9}")
	w.reply = func(c scripted.Call, move string) string {
		if c.Prompt.Exact {
			return ""
		}
		return move
	}
	for _, search := range []string{"{kind: group, size: 1}", "{kind: rewind, size: 1, branches: 2}"} {
		dir, late := newDir(t), 0
		_, err := w.run(t.Context(), dir, "search="+search)
		require.NoError(t, err)
		for _, tree := range walksOf(t, dir) {
			wrong := strings.Index(tree[0].moves, "W")
			late += max(0, wrong)
			require.Len(t, tree[0].turns, 2*walkLength)
			for i, turn := range tree[0].turns {
				require.Equal(t, i/2 == wrong, turn.row.Advantages[turn.At] < 0, "segment %d of %s", i, tree[0].moves)
			}
			for _, branch := range tree[1:] {
				require.Equal(t, &wrong, branch.rows[0].Info.RewoundTo)
				for i, turn := range branch.turns {
					require.Equal(t, i/2 >= wrong, turn.row.LossMask[turn.At] == 1, "the branch samples the whole reply anew")
				}
			}
		}
		require.Positive(t, late)
	}
}
