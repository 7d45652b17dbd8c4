package jobs

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/cmd/internal/cli"
	"focus/cmd/internal/job"
	"focus/cmd/internal/training"
	"focus/dataset"
	"focus/env"
	"focus/env/envtest"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func noteCall(word string) string { return hermesCall("note", `{"word": "`+word+`"}`) }

// listOf returns a conversation of envtest.Sessions in OpenAI's form, whose reward is the number of its words.
func listOf(words int) (messages []map[string]any) {
	for i := range words {
		id := fmt.Sprint("chatcmpl-", i)
		call := map[string]any{"id": id, "type": "function", "function": map[string]any{"name": "note", "arguments": `{"word":"given"}`}}
		messages = append(messages,
			map[string]any{"role": "assistant", "content": nil, "tool_calls": []any{call}},
			map[string]any{"role": "tool", "tool_call_id": id, "content": strings.TrimSpace(strings.Repeat("given ", i+1))})
	}
	return append(messages, map[string]any{"role": "assistant", "content": "done"})
}

// lists is a job whose model adds words until there are seven, which is a success.
type lists struct {
	*testing.T
	env   envtest.Forked
	file  string
	asked atomic.Int64
	// stop is called at each request, if it is set.
	stop func(n int64)
}

func newLists(t *testing.T, conversations ...any) *lists {
	var rows []byte
	for i, c := range conversations {
		row, err := json.Marshal(map[string]any{"id": fmt.Sprint("t", i), "prompt": "Go.", "demo": c})
		require.NoError(t, err)
		rows = append(append(rows, row...), '\n')
	}
	return &lists{T: t, file: textFile(t, "tasks.jsonl", string(rows))}
}

func (l *lists) plan(set ...string) (*job.Plan, error) {
	r := cmd.Builtin()
	cmd.RegisterEnv(r, "lists", "lists of words", func(none) (env.Env, error) { return &l.env, nil })
	cmd.RegisterPolicy(r, "scripted", "a script", func(none) (policy.Policy, error) {
		return scripted.New(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			if l.stop != nil {
				l.stop(l.asked.Add(1))
			}
			reply := noteCall("own")
			if strings.Count(c.Text(), "<|im_start|>tool") >= 7 {
				reply = "done"
			}
			return append(scripted.Encode(reply), scripted.IMEnd), ctx.Err()
		}), nil
	})
	text := fmt.Sprintf("{tasks: {path: %s, start: {column: demo, solved_above: 6.5}}, env: lists, policy: scripted, search: {kind: group, size: 2}}", l.file)
	return job.Parse(r, "job", []byte(text), set)
}

func (l *lists) run(ctx context.Context, out string, set ...string) (sum job.Summary, warned string, err error) {
	plan, err := l.plan(set...)
	if err != nil {
		return sum, "", err
	}
	sum, err = plan.Run(ctx, job.Options{Out: out, Resume: true})
	return sum, strings.Join(plan.Warnings.Texts(), "\n"), err
}

// startsIn returns the given turns of each task's groups, by epoch.
func startsIn(t *testing.T, dir string) map[string][]int {
	all := map[string][]int{}
	for _, s := range samplesIn(t, dir) {
		key, epoch := s.Info.Task.Source+string(s.TaskID), s.Info.Task.Draw
		all[key] = append(all[key], slices.Repeat([]int{-1}, max(0, epoch+1-len(all[key])))...)
		require.Contains(t, []int{-1, int(s.GivenTurns)}, all[key][epoch], "a group has one start")
		all[key][epoch] = int(s.GivenTurns)
	}
	return all
}

func TestStartsMoveToTheRoot(t *testing.T) {
	other := listOf(7)
	other[5]["content"] = "something else"
	l, out := newLists(t, listOf(7), nil, other, listOf(3)), newDir(t)
	sum, warned, err := l.run(t.Context(), out, "tasks.epochs=5", "tasks.max_rest=1")
	require.NoError(t, err)
	require.True(t, sum.Verified.OK(), sum.Verified.Problems)
	want := map[string][]int{"t0": {7, 5, 1, 0}, "t1": {0, -1, 0, -1, 0}, "t2": {0, -1, 0, -1, 0}, "t3": {0, -1, 0, -1, 0}}
	require.Equal(t, want, startsIn(t, out), "a task rests only after its start has stopped")
	generated := 0
	for _, s := range samplesIn(t, out) {
		prompt := string(scripted.Bytes{}.AppendBytes(nil, s.TokenIDs[:s.PromptLen]))
		require.Equal(t, int(s.GivenTurns), strings.Count(prompt, noteCall("given")))
		require.Len(t, s.Info.Turns, 8-int(s.GivenTurns))
		require.NotContains(t, s.SampledMask[:s.PromptLen], int8(1))
		require.Empty(t, s.Spans[0].Version)
		require.Empty(t, s.Info.Task.Meta)
		require.Equal(t, 7.0, *s.Reward)
		for _, turn := range s.Info.Turns {
			generated += turn.N
		}
	}
	require.EqualValues(t, generated, sum.Tokens)
	require.Equal(t, []int{3, 13, 6}, []int{sum.Starts.Groups, sum.Starts.Turns, sum.Starts.Skipped})
	listed, err := os.ReadFile(filepath.Join(out, "unreproduced.jsonl"))
	require.NoError(t, err)
	require.Equal(t, 2, strings.Count(string(listed), "\n"))
	require.Regexp(t, `task t2 starts at the root.*turn 2: the environment says "given given given" instead of "something else"`, warned)
	require.Regexp(t, `task t3 starts at the root.*turn 3: the conversation ends with the reward 3, and a success is above 6.5`, warned)
	_, open := l.env.Count()
	require.Zero(t, open)
	require.NoError(t, l.env.Misused())
}

func TestSummaryAndReuseKnowOfStarts(t *testing.T) {
	l, out := newLists(t, listOf(7)), newDir(t)
	sum, _, err := l.run(t.Context(), out)
	require.NoError(t, err)
	var text strings.Builder
	require.NoError(t, cli.PrintSummary(&text, sum, false))
	require.Contains(t, text.String(), "with mean reward 7.000; no rollout from the root has a reward")

	plan, err := l.plan()
	require.NoError(t, err)
	again := newDir(t)
	require.NoError(t, plan.Reuse(out, again))
	plan.Notice = &text
	_, err = plan.Run(t.Context(), job.Options{Out: again})
	require.NoError(t, err)
	require.Contains(t, text.String(), "the starts of tasks depend on rewards")
}

func TestStartsSurviveAResume(t *testing.T) {
	slowtest.Mark(t)
	l, set := newLists(t, listOf(7), listOf(8)), []string{"tasks.epochs=4", "search=tree-grpo", "run.concurrency=1"}
	uninterrupted, _, err := l.run(t.Context(), newDir(t), set...)
	require.NoError(t, err)
	out := newDir(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	l.stop = func(n int64) {
		if n == uninterrupted.Turns/2 {
			cancel()
		}
	}
	first, _, _ := l.run(ctx, out, set...)
	require.True(t, first.Stopped)
	resumed, _, err := l.run(t.Context(), out, set...)
	require.NoError(t, err)
	require.Equal(t, uninterrupted.Verified.Digest, resumed.Verified.Digest)
	require.Equal(t, map[string][]int{"t0": {7, 5, 1, 0}, "t1": {7, 3, 0, 0}}, startsIn(t, out))
}

// The class vouches for copies, so the environment plays the given turns once for the group.
func TestStartsInAPythonEnvironment(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	for _, c := range []struct {
		branching string
		steps     int
	}{
		{"copy", 3},
		{"replay", 3 + 4*2},
	} {
		t.Run(c.branching, func(t *testing.T) {
			calls := filepath.Join(t.TempDir(), "calls")
			game := textFile(t, "game.py", fmt.Sprintf(`
class Game:
    branching = %q

    def reset(self, **row):
        assert "demo" not in row
        self.steps = 0
        return "Begin."

    def step(self, reply):
        self.steps += 1
        with open(%q, "a") as f:
            f.write(reply + "\n")
        return f"step {self.steps}", 0.25, self.steps == 3
`, c.branching, calls))
			tasks := textFile(t, "tasks.jsonl", `{"prompt": "Go.", "demo": [{"role": "assistant", "content": "Given."}, {"role": "user", "content": "step 1"}, `+
				`{"role": "assistant", "content": "Given."}, {"role": "user", "content": "step 2"}, {"role": "assistant", "content": "Given."}]}`)
			out := newDir(t)
			ran(t, jobFile(t, fmt.Sprintf("{tasks: {path: %s, start: {column: demo}}, env: %s, policy: tinylm, agent: {max_tokens: 2}, search: {kind: group, size: 4}, python: {workers: 1}}", tasks, game)), "--out", out)
			played, err := os.ReadFile(calls)
			require.NoError(t, err)
			require.Equal(t, c.steps, strings.Count(string(played), "Given."), c.branching)
			row := samplesIn(t, out)[0]
			require.Equal(t, 0.75, *row.Reward, "the given turns have their rewards")
			code, shown, errs := focus(t, "replay", out, string(row.RolloutID))
			require.Zero(t, code, errs)
			require.Contains(t, shown, "step 2")
		})
	}
}

func TestEachSourceHasItsOwnStarts(t *testing.T) {
	out := newDir(t)
	l := newLists(t, listOf(7))
	_, _, err := l.run(t.Context(), out, "tasks.epochs=2", "mix=[{name: a}, {name: b, tasks: {start: {column: demo, step: 4}}}, {name: c, tasks: {start: {column: demo, root: true}}}]")
	require.NoError(t, err)
	require.Equal(t, map[string][]int{"at0": {7, 5}, "bt0": {4, 0}, "ct0": {0, 0}}, startsIn(t, out))
}

func TestStartsAreInTheStateOfATraining(t *testing.T) {
	l := newLists(t, listOf(7))
	plan, err := l.plan("tasks.epochs=20")
	require.NoError(t, err)
	s := training.New(training.Config{Version: "0"})
	plan.Mode = job.Trainer{Driver: s}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		_, err := plan.Run(ctx, job.Options{Out: newDir(t), Stop: ctx.Done()})
		s.End(err)
		close(ended)
	}()
	defer func() { cancel(); <-ended }()
	given := func(b *training.Batch, err error) float64 {
		require.NoError(t, err)
		_, late := b.Metrics["reward/mean_from_late"]
		_, root := b.Metrics["reward/mean_from_root"]
		require.Equal(t, []bool{b.Metrics["start/late"] == 1, b.Metrics["start/late"] == 0}, []bool{late, root})
		return b.Metrics["start/given_turns/mean"]
	}
	require.EqualValues(t, 7, given(s.Batch(ctx, 1)))
	state, err := s.State()
	require.NoError(t, err)
	saved, err := json.Marshal(state)
	require.NoError(t, err)
	row, err := os.ReadFile(l.file)
	require.NoError(t, err)
	for range 2 {
		require.EqualValues(t, 5, given(s.Batch(ctx, 1)))
		require.EqualValues(t, 1, given(s.Play(ctx, "", []json.RawMessage{row}, 0)), "the rows of a trainer share the starts")
		require.EqualValues(t, 0, given(s.Batch(ctx, 1)))
		var loaded training.State
		require.NoError(t, json.Unmarshal(saved, &loaded))
		require.NoError(t, s.Restore(ctx, loaded))
	}
	state.Starts = nil // as a release wrote it
	require.NoError(t, s.Restore(ctx, state))
	require.EqualValues(t, 7, given(s.Batch(ctx, 1)))
}

func TestStartsAreRefusedWithAReason(t *testing.T) {
	slowtest.Mark(t)
	url := chatAPI(t, func(gjson.Result) string { return `{"content": "hi"}` })
	for _, c := range []struct{ name, set, want string }{
		{"a wrong column", "tasks.start.column=dmo", `tasks.start.column: no row has "dmo"`},
		{"two sources", "tasks.start.from=somewhere", "has both column and from"},
		{"a missing file", "tasks.start={from: nowhere}", "tasks.start.from: stat nowhere"},
		{"no source", "tasks.start={step: 2}", "with column, from or own"},
		{"a share above 1", "tasks.start.pass=5", "tasks.start.pass: 5 must be a share"},
		{"a bad pattern", "tasks.start.ignore='('", "tasks.start.ignore: error parsing"},
		{"with prefill", "tasks.prefill=true", "both give the first reply"},
		{"one reply", "env=reply", "a rollout is one reply"},
		{"a program", "player={kind: program, command: [echo]}", "cannot be used with a program"},
		{"a chat API", "policy={kind: openai, model: m, url: " + url + "}", "takes no token ids"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, _, err := newLists(t, listOf(7)).run(t.Context(), newDir(t), c.set)
			require.ErrorContains(t, err, c.want, c.set)
		})
	}
}

// The runs of the releases had the bundled model, and the script has another tokenizer.
func TestStartsFromEarlierRuns(t *testing.T) {
	slowtest.Mark(t)
	const released = releasedRuns + "/"
	sources := []string{released + "v1", released + "v2", released + "v3"}
	for _, name := range []string{"solved.jsonl", "solved.parquet"} {
		file := filepath.Join(t.TempDir(), name)
		code, _, errs := focus(t, "export", released+"v3", "--out", file)
		require.Zero(t, code, errs)
		sources = append(sources, file)
	}
	want := map[string][]int{}
	for _, s := range samplesIn(t, released+"v3") {
		if old := want[string(s.TaskID)]; *s.Reward == 1 && (old == nil || len(s.Info.Turns)-1 < old[0]) {
			want[string(s.TaskID)] = []int{len(s.Info.Turns) - 1}
		}
	}
	require.NotEmpty(t, want)
	for _, from := range sources {
		out := newDir(t)
		sum, warned, err := newLists(t).run(t.Context(), out, "seed=1", "env={kind: calculator, split: heldout}", "tasks={count: 2, start: {from: "+from+"}}")
		require.NoError(t, err, from)
		require.Zero(t, sum.Starts.Skipped, warned)
		require.Subset(t, startsIn(t, out), want, from)
	}
	out := newDir(t)
	evaluated(t, released+"job.yaml", "--out", out, "--set", "seed=1", "--set", "tasks.count=2", "--set", "tasks.start.from="+sources[0], "--set", "agent.max_tokens=2", "--rollouts=1")
	runs, err := filepath.Glob(filepath.Join(out, "*", dataset.ManifestName))
	require.NoError(t, err)
	if runs != nil {
		out = filepath.Dir(runs[0])
	}
	for task := range want {
		require.Equal(t, []int{0}, startsIn(t, out)[task], "an evaluation starts at the root")
	}
}

// The second command leaves a process, so that there is no snapshot after it. The output of each has a time.
func TestStartsInATerminal(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	bash := func(command string) string {
		arguments, err := json.Marshal(map[string]string{"command": command + "; date +t=%N"})
		require.NoError(t, err)
		return hermesCall("bash", string(arguments))
	}
	var demo []rollout.Message
	for _, command := range []string{"echo 1 >> n", "echo 2 >> n; (sleep 1000 >/dev/null 2>&1 &)", "echo 3 >> n"} {
		demo = append(demo, rollout.Assistant(bash(command)), rollout.Message{Role: rollout.RoleTool, Content: "t=1"})
	}
	row, err := json.Marshal(map[string]any{"id": "t", "prompt": "Go.", "test": `[ "$(cat n)" = "$(seq 3)" ]`, "demo": demo})
	require.NoError(t, err)
	r := cmd.Builtin()
	cmd.RegisterPolicy(r, "scripted", "a script", func(none) (policy.Policy, error) {
		return scripted.New(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			reply := "Done."
			if n := strings.Count(c.Text(), "<|im_start|>tool"); n < 3 {
				reply = bash(fmt.Sprintf("echo %d >> n", n+1))
			}
			return append(scripted.Encode(reply), scripted.IMEnd), nil
		}), nil
	})
	for _, c := range []struct {
		step  int
		given int
	}{
		{1, 2},
		{2, 1},
	} {
		t.Run(fmt.Sprint("step ", c.step), func(t *testing.T) {
			text := fmt.Sprintf(`{tasks: {path: %s, epochs: 2, start: {column: demo, step: %d, ignore: 't=\d+\s*'}}, env: terminal, policy: scripted, sandbox: {dir: %s}, search: {kind: group, size: 2}}`,
				textFile(t, "tasks.jsonl", string(row)), c.step, t.TempDir())
			plan, err := job.Parse(r, "job", []byte(text), nil)
			require.NoError(t, err)
			out := newDir(t)
			sum, err := plan.Run(t.Context(), job.Options{Out: out})
			require.NoError(t, err)
			require.Equal(t, map[string][]int{"t": {c.given, 0}}, startsIn(t, out), sum.First.Start)
			require.Equal(t, 4, sum.Solved)
			prompts := map[string]bool{}
			for _, s := range samplesIn(t, out) {
				prompts[fmt.Sprint(s.TokenIDs[:s.PromptLen])] = true
			}
			require.Len(t, prompts, 2, "the rollouts of a group see the same times")
		})
	}
}
