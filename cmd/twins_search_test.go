package cmd_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

// searchKeys is a job without its search. The embedded model fails in some of these tasks.
const searchKeys = `
env: calculator
warnings: {env-reward-unused: ignore}
policy: tinylm
tasks: {count: 3, offset: 2}
agent: {max_steps: 10, max_tokens: 96}
python: {workers: 1}
`

// searchRun is what a job has written and said.
type searchRun struct {
	rows []*dataset.Sample
	log  string
	err  error
}

func runSearch(ctx context.Context, t *testing.T, j cmd.Job) searchRun {
	j.Keys = searchKeys + j.Keys
	return runKeys(ctx, t, j)
}

// runKeys runs a job that has all its keys.
func runKeys(ctx context.Context, t *testing.T, j cmd.Job) (run searchRun) {
	var log strings.Builder
	j.Log = &log
	dir := filepath.Join(t.TempDir(), "run")
	_, run.err = j.Run(ctx, dir)
	run.log = log.String()
	if run.err != nil {
		return run
	}
	stored, err := dataset.Read(dir)
	require.NoError(t, err)
	for s, err := range stored.Samples() {
		require.NoError(t, err)
		run.rows = append(run.rows, s)
	}
	slices.SortFunc(run.rows, func(a, b *dataset.Sample) int { return cmp.Compare(a.SampleID, b.SampleID) })
	return run
}

// trained has a line for each row, with all that a trainer reads.
func (r searchRun) trained() (lines []string) {
	for _, s := range r.rows {
		isAnswer := s.Info.Volatile != nil && s.Info.Volatile.Returned
		lines = append(lines, fmt.Sprint(s.SampleID, s.Seed, s.Branch, s.Kind, s.TokenIDs, s.LossMask, s.Advantages, s.Weights,
			*cmp.Or(s.Reward, new(-99.0)), s.OutcomeAdaptive, s.Valid, s.Info.Hinted, isAnswer))
	}
	return lines
}

func searchFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "own.py")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func gallerySearch(t *testing.T, name string) string {
	path, err := filepath.Abs("../examples/methods/" + name)
	require.NoError(t, err)
	return path
}

// requireSearchTwins takes the run of the search in Python as the oracle, and returns that in Go.
func requireSearchTwins(t *testing.T, inPython string, inGo search.Func, keys string) searchRun {
	slowtest.NeedPython(t)
	want := runSearch(t.Context(), t, cmd.Job{Keys: keys + "\nsearch: " + inPython})
	require.NoError(t, want.err)
	require.True(t, slices.ContainsFunc(want.rows, func(s *dataset.Sample) bool {
		return slices.ContainsFunc(s.Advantages, func(a float32) bool { return a != 0 })
	}), "the oracle has no advantage to compare")
	got := runSearch(t.Context(), t, cmd.Job{Search: inGo, Keys: keys})
	require.NoError(t, got.err)
	require.Equal(t, want.trained(), got.trained())
	return got
}

func mathShepherd(_ context.Context, t *search.FuncTree) error {
	paths, err := t.Expand(search.Fork{From: t.Root.Times(2)})
	if err != nil {
		return err
	}
	probes := search.Fork{Probe: true}
	for _, path := range paths {
		for _, step := range path[:len(path)-1] {
			if !path.End().Failed() {
				probes.From = append(probes.From, step.Times(2)...)
			}
		}
	}
	_, err = t.Expand(probes)
	return err
}

func TestMathShepherdInGoGivesTheRowsOfItsTwin(t *testing.T) {
	inPython := fmt.Sprintf("{path: %q, args: {solutions: 2, completions: 2}}", gallerySearch(t, "math_shepherd.py"))
	requireSearchTwins(t, inPython, search.Func{Run: mathShepherd}, "")
}

func stepBeam(_ context.Context, t *search.FuncTree) error {
	type step struct {
		from *search.FuncNode
		text string
	}
	for beam := t.Root.Times(2); len(beam) > 0; beam = beam[:min(2, len(beam))] {
		paths, err := t.Expand(search.Fork{From: slices.Repeat(beam, 2), Steps: 1})
		if err != nil {
			return err
		}
		beam = nil
		seen := map[step]bool{}
		for _, path := range paths {
			if s := (step{path[0].Parent, path[0].Text()}); !path.End().Done() && !seen[s] {
				seen[s] = true
				beam = append(beam, path.End())
			}
		}
		slices.SortStableFunc(beam, func(a, b *search.FuncNode) int { return cmp.Compare(valueOfStep(b), valueOfStep(a)) })
		for _, n := range beam {
			valueOfStep(n) // Python's sort also reads the value of a single node
		}
	}
	return nil
}

func valueOfStep(n *search.FuncNode) float64 {
	value, _ := n.Value()
	return value
}

func TestStepBeamInGoGivesTheRowsOfItsTwin(t *testing.T) {
	inPython := fmt.Sprintf("{path: %q, args: {keep: 2, children: 2}}", gallerySearch(t, "step_beam.py"))
	value := fmt.Sprintf("value: %q", gallerySearch(t, "arithmetic/scorer.py"))
	got := requireSearchTwins(t, inPython, search.Func{Run: stepBeam, ReadsValues: true}, value)
	assert.True(t, slices.ContainsFunc(got.rows, func(s *dataset.Sample) bool { return s.OutcomeAdaptive }))
}

// The declared size is above the default budget, which must not lower it.
const hintedInPython = `
planned_rollouts = 300

async def search(t):
    first, second = await t.expand([t.root] * 2)
    await t.expand([first[0]] * 2, say=[{"role": "user", "content": "Check it."}])
    await t.expand([t.root] * 2, begin="(")
    if second[-1].reward is not None:
        await t.expand([second[0]] * 2)
    return second[-1]
`

func hintedInGo(_ context.Context, t *search.FuncTree) error {
	paths, err := t.Expand(search.Fork{From: t.Root.Times(2)})
	if err != nil {
		return err
	}
	t.Answer = paths[1].End()
	forks := []search.Fork{
		{From: paths[0][0].Times(2), Say: []rollout.Message{rollout.User("Check it.")}},
		{From: t.Root.Times(2), Begin: "("},
	}
	if _, ok := t.Answer.Reward(); ok {
		forks = append(forks, search.Fork{From: paths[1][0].Times(2)})
	}
	_, err = t.Expand(forks...)
	return err
}

func TestHintsAndHindsightInGoAreThoseOfPython(t *testing.T) {
	got := requireSearchTwins(t, searchFile(t, hintedInPython), search.Func{Run: hintedInGo, ReadsRewards: true, PlannedRollouts: 300}, "reward: number")
	assert.True(t, slices.ContainsFunc(got.rows, func(s *dataset.Sample) bool { return s.Info.Hinted }))
	assert.Contains(t, got.log, "forked a rollout that had gone on already")
}

func reflection(_ context.Context, t *search.FuncTree) error {
	paths, err := t.Expand(search.Fork{From: t.Root.Times(2)})
	if err != nil {
		return err
	}
	var questions []search.Question
	var retries []search.Fork
	for _, path := range paths {
		if reward, ok := path.End().Reward(); !ok || reward > 0.5 {
			continue
		}
		reflect := rollout.User("That attempt has failed. Say in two sentences what went wrong, and what to do instead.")
		questions = append(questions, search.Question{Messages: append(path.End().Messages(), reflect)})
		starts := append(search.Path{t.Root}, path[:len(path)-1]...)
		retries = append(retries, search.Fork{From: starts[len(starts)/2].Times(2)})
	}
	advice, err := t.Ask(questions...)
	if err != nil {
		return err
	}
	for i, a := range advice {
		retries[i].Say = []rollout.Message{rollout.User("An earlier attempt from here has failed. Your advice was: " + a.Text)}
	}
	_, err = t.Expand(retries...)
	return err
}

func TestReflectionInGoGivesTheRowsOfItsTwin(t *testing.T) {
	inPython := fmt.Sprintf("{path: %q, args: {rollouts: 2, retries: 2}}", gallerySearch(t, "reflection.py"))
	got := requireSearchTwins(t, inPython, search.Func{Run: reflection, ReadsRewards: true}, "")
	assert.True(t, slices.ContainsFunc(got.rows, func(s *dataset.Sample) bool { return s.Info.Hinted }))
}

// Both searches write what they are told into a hint, and so into the ids of a row. They ask until the budget is spent.
const probingInPython = `
from focus_rollouts.scoring import score

def total(logprobs):
    return int(sum(logprobs) * -1000)

async def search(t):
    [path] = await t.expand([t.root], steps=1)
    await t.expand([path[-1]] * 3)
    while True:
        text, own = await score(t.root.messages, "12", begin="("), await score(None, path[0])
        reply = await t.ask(t.root.messages, 8, begin="(", stop=[")"])
        told = f"{total(text.logprobs)} {total(own.logprobs)} {total(reply.logprobs)} {reply}"
        await t.expand([t.root], say=[{"role": "user", "content": told}])
`

func probingInGo(_ context.Context, t *search.FuncTree) error {
	total := func(logprobs []float32) int {
		sum := 0.0
		for _, p := range logprobs {
			sum += float64(p)
		}
		return int(sum * -1000)
	}
	paths, err := t.Expand(search.Fork{From: t.Root.Times(1), Steps: 1})
	if err == nil {
		_, err = t.Expand(search.Fork{From: paths[0].End().Times(3)})
	}
	for err == nil {
		var scores []rollout.ScoreResult
		var replies []search.Reply
		scores, err = t.Score(rollout.ScoreRequest{Messages: t.Root.Messages(), Begin: "(", Text: "12"}, rollout.ScoreRequest{Turns: paths[0][0].Sampled()})
		if err == nil {
			replies, err = t.Ask(search.Question{Messages: t.Root.Messages(), MaxTokens: 8, Begin: "(", Stop: []string{")"}})
		}
		if err == nil {
			told := fmt.Sprintf("%d %d %d %s", total(scores[0].Logprobs), total(scores[1].Logprobs), total(replies[0].Logprobs), replies[0].Text)
			_, err = t.Expand(search.Fork{From: t.Root.Times(1), Say: []rollout.Message{rollout.User(told)}})
		}
	}
	return err
}

func TestScoresAndQuestionsInGoAreThoseOfPython(t *testing.T) {
	inPython := fmt.Sprintf("{path: %q, budget: {prompt_tokens: 6000}}", searchFile(t, probingInPython))
	got := requireSearchTwins(t, inPython, search.Func{Run: probingInGo, Budget: search.Cost{PromptTokens: 6000}}, "")
	hinted := slices.DeleteFunc(got.rows, func(s *dataset.Sample) bool { return !s.Info.Hinted })
	assert.Greater(t, len(hinted), 3, "a tree has asked more than once")
}

func TestAQuestionOfAFuncCanCallItsTools(t *testing.T) {
	model := scripted.New(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		text := "4"
		switch prompt := c.Text(); {
		case strings.Contains(prompt, "it is Paris"):
			text = "Paris"
		case strings.Contains(prompt, "Where?"):
			text = `<tool_call>{"name": "look", "arguments": {}}</tool_call>`
		}
		return append(scripted.Encode(text), scripted.IMEnd), nil
	})
	var last atomic.Value
	asks := func(_ context.Context, tree *search.FuncTree) error {
		look := search.Question{
			Messages: []rollout.Message{rollout.User("Where?")},
			Tools:    []rollout.ToolSchema{{Name: "look", Parameters: []byte(`{"type": "object"}`)}},
			RunTool:  func(_ context.Context, c rollout.ToolCall) (string, error) { return c.Name + ": it is Paris", nil },
		}
		// The check at the start must answer all of them, too.
		plain := slices.Repeat([]search.Question{{Messages: []rollout.Message{rollout.User("2+2?")}}}, 20)
		replies, err := tree.Ask(append(plain, look)...)
		if err != nil {
			return err
		}
		last.Store(replies[0].Text + " " + replies[20].Text)
		_, err = tree.Expand(search.Fork{From: tree.Root.Times(1)})
		return err
	}
	var log strings.Builder
	j := cmd.Job{Agent: agent.Config{Policy: model}, Search: search.Func{Run: asks}, Keys: "{env: calculator, tasks: {count: 1}}", Log: &log}
	_, err := j.Run(t.Context(), filepath.Join(t.TempDir(), "run"))
	require.NoError(t, err)
	assert.Equal(t, "4 Paris", last.Load())
	assert.NotContains(t, log.String(), "made-up turns")
}

func TestAFuncThatCannotWorkIsRefusedAtTheStart(t *testing.T) {
	run := runSearch(t.Context(), t, cmd.Job{Search: search.Func{Run: hintedInGo}})
	require.ErrorContains(t, run.err, "check at the start")
	require.ErrorContains(t, run.err, "Func.ReadsRewards")

	compares := "reward: {kind: command, command: [\"true\"], compares: true}"
	run = runSearch(t.Context(), t, cmd.Job{Search: search.Func{Run: hintedInGo, ReadsRewards: true}, Keys: compares})
	require.ErrorContains(t, run.err, "`compares: false`")
}

func TestAFuncThatFailsTrainsNothingOfItsTree(t *testing.T) {
	var broken atomic.Pointer[rollout.TaskID]
	keys := strings.Replace(searchKeys, "warnings: {", "warnings: {method-broke: show, ", 1) + "run: {retries: -1}"
	run := runKeys(t.Context(), t, cmd.Job{Keys: keys, Search: search.Func{Run: func(_ context.Context, tree *search.FuncTree) error {
		broken.CompareAndSwap(nil, &tree.Task.ID)
		_, err := tree.Expand(search.Fork{From: tree.Root.Times(2)})
		if tree.Task.ID == *broken.Load() {
			panic("no such move")
		}
		return err
	}}})
	require.NoError(t, run.err)
	assert.Contains(t, run.log, "has failed on made-up turns", "the first task is that of the check at the start")
	trained := 0
	for _, s := range run.rows {
		if slices.Contains(s.LossMask, 1) {
			assert.NotEqual(t, *broken.Load(), s.TaskID)
			trained++
		}
	}
	assert.Equal(t, 4, trained)
}

func TestNoFuncOutlivesItsJob(t *testing.T) {
	for name, c := range map[string]struct {
		budget  search.Cost
		cancels bool
	}{
		"its budget is spent": {budget: search.Cost{Leaves: 3}},
		"it is cancelled":     {cancels: true},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var running atomic.Int64
			endless := func(_ context.Context, tree *search.FuncTree) error {
				running.Add(1)
				defer running.Add(-1)
				for {
					paths, err := tree.Expand(search.Fork{From: tree.Root.Times(2)})
					if err != nil {
						return err
					}
					if c.cancels && !strings.Contains(paths[0][0].Text(), "made up") {
						cancel()
					}
				}
			}
			run := runSearch(ctx, t, cmd.Job{Search: search.Func{Run: endless, Budget: c.budget}})
			assert.Zero(t, running.Load())
			require.Equal(t, c.cancels, errors.Is(run.err, context.Canceled), run.err)
			if !c.cancels {
				assert.Len(t, run.rows, 3*c.budget.Leaves)
			}
		})
	}
}
