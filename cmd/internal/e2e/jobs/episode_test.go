package jobs

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/cmd/internal/job"
	contexts "focus/context"
	"focus/dataset"
	"focus/env/reward"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/policytest"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/rollout"
)

// screenplay has all that is said in an episode. Observation i has the mark "#i+1#", by which the policy finds its
// next reply in whatever is left of the context.
type screenplay struct {
	env string
	// opening is the beginning of each reply that the template writes into the prompt.
	opening                                string
	thoughts, answers, calls, observations []string
}

const (
	replyHeader = "<|im_start|>assistant\n"
	callOfLook  = "<tool_call>\n{\"name\": \"look\", \"arguments\": {}}\n</tool_call>"
	// notesTokens is the limit by which the policy knows a fold.
	notesTokens = 77
)

func newScreenplay(seed uint64, env string) screenplay {
	random := rand.New(rand.NewPCG(seed, 0))
	words := func(least int) string {
		var all []string
		for range least + random.IntN(least) {
			all = append(all, []string{"crate", "naïve", "箱", "42", "a\nb"}[random.IntN(5)])
		}
		return strings.Join(all, " ")
	}
	p := screenplay{env: env, opening: []string{"", "<think>\n"}[seed%2]}
	replies := 5 + random.IntN(3)
	p.calls = make([]string, replies)
	for i := range replies {
		p.thoughts = append(p.thoughts, words(3))
		p.answers = append(p.answers, words(2))
		if i == replies-1 {
			break
		}
		p.observations = append(p.observations, fmt.Sprintf("#%d# %s", i+1, words(40)))
		if env == "tools.py" {
			p.calls[i] = callOfLook
		}
	}
	return p
}

func (p screenplay) reply(i int) string {
	return "<think>\n" + p.thoughts[i] + "\n</think>\n\n" + p.answers[i] + "\n" + p.calls[i] + "<|im_end|>"
}

var screenplayMark = regexp.MustCompile(`#(\d+)#`)

func (p screenplay) say(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	prompt := c.Text()
	next := 0
	for _, mark := range screenplayMark.FindAllStringSubmatch(prompt, -1) {
		n, _ := strconv.Atoi(mark[1])
		next = max(next, n)
	}
	// The result of a context tool has no mark.
	if strings.Contains(prompt[strings.LastIndex(prompt, "#")+1:], "are left before this call") {
		next++
	}
	text := p.reply(next)
	if c.Sampling.MaxTokens == notesTokens {
		text = fmt.Sprintf("<think>\nhm\n</think>\n\nMy notes #%d#<|im_end|>", next)
	}
	begun := prompt[strings.LastIndex(prompt, replyHeader)+len(replyHeader):]
	return scripted.Encode(text[len(begun):]), nil
}

// check compares a sample with the screenplay itself.
func (p screenplay) check(t *testing.T, s reward.Sample) {
	role := map[string]string{"game.py": "user", "tools.py": "tool"}[p.env]
	var text string
	var want, got []string
	for i := range p.answers {
		text += p.reply(i)
		want = append(want, fmt.Sprint("assistant", p.thoughts[i], p.answers[i], p.calls[i] != ""))
		if i < len(p.observations) {
			text += "\n<|im_start|>" + role + "\n" + p.observations[i] + "<|im_end|>\n" + replyHeader
			want = append(want, fmt.Sprint(role, p.observations[i], false))
		}
	}
	for _, m := range s.Completion {
		got = append(got, fmt.Sprint(string(m.Role), m.Reasoning, m.Content, len(m.ToolCalls) > 0))
	}
	assert.Equal(t, want, got)
	assert.Equal(t, strings.TrimPrefix(text, p.opening), string(scripted.Bytes{}.AppendBytes(nil, s.Tokens)))
}

// censor is a manager of a user. It adds messages, and changes replies before the conversation gets them.
type censor struct{ contexts.Base }

func (m censor) Abilities() contexts.Abilities {
	can := m.Base.Abilities()
	can.Initialize = m.initialize
	return can
}

func (censor) initialize(_ context.Context, s rollout.State, _ contexts.Agent) (rollout.State, error) {
	return s.WithMessages(rollout.User("Be brief.")), nil
}

func (censor) RecordReply(s rollout.State, _ policy.Prompt, m rollout.Message, _ contexts.Agent) rollout.State {
	return s.WithMessages(rollout.Message{Role: m.Role, Content: "censored", ToolCalls: m.ToolCalls})
}

func (m censor) Apply(ctx context.Context, s rollout.State, action rollout.Action, a contexts.Agent, ending contexts.Ending) (contexts.Applied, error) {
	done, err := m.Base.Apply(ctx, s, action, a, ending)
	done.Rollout = done.Rollout.WithMessages(rollout.User("Hurry."))
	return done, err
}

// performance is what the rewards of a job were given, and its rows.
type performance struct {
	mu    sync.Mutex
	given map[string]bool
	notes []string
	rows  []*dataset.Sample
}

func (f *performance) add(given string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.given[given] = true
}

// ServeHTTP is a scoring service and a judge.
func (f *performance) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	if r.URL.Path != "/score" {
		if material := gjson.GetBytes(body, "messages.1.content"); material.Exists() {
			f.add(material.Str)
		}
		_, _ = io.WriteString(w, `{"choices": [{"message": {"role": "assistant", "content": "Score: 1"}, "finish_reason": "stop"}]}`)
		return
	}
	scores := []int{}
	for _, sample := range gjson.GetBytes(body, "samples").Array() {
		fields := sample.Value().(map[string]any)
		delete(fields, "notes")
		f.add(fmt.Sprint(fields))
		scores = append(scores, 1)
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"scores": scores})
}

func (p screenplay) registry(t *testing.T, f *performance, history render.History) *cmd.Registry {
	template, err := os.ReadFile("testdata/episode/template.jinja")
	require.NoError(t, err)
	model := policytest.Folder()
	model["chat_template.jinja"] = &fstest.MapFile{Data: []byte(strings.Replace(string(template), "opens", fmt.Sprint(p.opening != ""), 1))}
	actor := scripted.New(p.say)
	actor.Chat, err = render.LoadFS(model, render.Options{History: history})
	require.NoError(t, err)

	r := cmd.Builtin()
	cmd.RegisterPolicy(r, "actor", "", func(none) (policy.Policy, error) { return actor, nil })
	cmd.RegisterContext(r, "censor", "", func(none) (contexts.Manager, error) { return censor{}, nil })
	cmd.RegisterReward(r, "go", "", func(none) (reward.Reward, error) {
		return reward.Reward{Name: "go", Score: func(_ context.Context, samples []reward.Sample) []reward.Score {
			for _, s := range samples {
				p.check(t, s)
				f.notes = s.Notes
				f.add(fmt.Sprint(s.Prompt, s.Completion, s.Text, s.PromptTokens, s.FirstTurn, s.Single, s.Stop, s.Truncated))
			}
			return slices.Repeat([]reward.Score{{Value: new(1.0)}}, len(samples))
		}}, nil
	})
	return r
}

var rewardForms = []string{"plain", "verl", "trl", "verifiers", "slime", "areal", "openrlhf", "easyr1", "verl_batch", "rllm", "nemo", "Swift"}

func (p screenplay) perform(t *testing.T, history render.History, set ...string) *performance {
	slowtest.NeedPython(t)
	f := &performance{given: map[string]bool{}}
	server := httptest.NewServer(f)
	defer server.Close()
	rewards := fmt.Sprintf("go, {kind: http, url: '%s/score'}, {kind: judge, url: '%[1]s/v1', model: m, rubric: Be fair.}", server.URL)
	for _, form := range rewardForms {
		rewards += ", {path: forms.py, name: " + form + "}"
	}
	file := jobFile(t, "{tasks: tasks.jsonl, policy: actor, agent: {max_steps: 500}, python: {workers: 1}, warnings: {env-reward-unused: ignore}, env: "+p.env+", reward: ["+rewards+"]}")
	dir := filepath.Dir(file)
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/episode")))
	ofEnv := slices.DeleteFunc(slices.Clone(p.observations), func(text string) bool { return text[0] != '#' })
	row, err := json.Marshal(map[string]any{"id": "t", "prompt": "Look around.", "answer": "42", "observations": ofEnv})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "tasks.jsonl"), row, 0o600))

	plan, err := job.Load(p.registry(t, f, history), file, set)
	require.NoError(t, err)
	_, err = plan.Run(t.Context(), job.Options{Out: filepath.Join(dir, "run")})
	require.NoError(t, err)
	lines, err := os.ReadFile(filepath.Join(dir, "given.jsonl"))
	require.NoError(t, err)
	for line := range strings.Lines(string(lines)) {
		f.add(line)
	}
	require.Len(t, f.given, 3+len(rewardForms), "each reward gets the same for all rollouts")
	run, err := dataset.Read(filepath.Join(dir, "run"))
	require.NoError(t, err)
	for s, err := range run.Samples() {
		require.NoError(t, err)
		f.rows = append(f.rows, s)
	}
	return f
}

const (
	asGroup = "search={kind: group, size: 2}"
	asTree  = "search={kind: tree-grpo, branch_points: every_decision}"
)

func TestTheSameRepliesGetTheSameReward(t *testing.T) {
	for seed := range slowtest.Sample[uint64](1, 2) {
		for e, env := range slowtest.Size(t, []string{"game.py"}, []string{"game.py", "tools.py"}) {
			p := newScreenplay(seed, env)
			want := p.perform(t, render.Keep, asGroup)
			for h, history := range slowtest.Size(t, []render.History{render.Fork}, []render.History{render.Fork, render.Keep}) {
				for s, search := range slowtest.Size(t, []string{asGroup}, []string{asGroup, asTree}) {
					// In the even half, each manager still meets all values of any two of the last three.
					if (int(seed)+e+h+s)%slowtest.Sample(2, 1) != 0 {
						continue
					}
					t.Run(fmt.Sprintln(seed, env, history, search), func(t *testing.T) { p.compareManagers(t, want, history, search) })
				}
			}
		}
	}
}

func (p screenplay) compareManagers(t *testing.T, want *performance, history render.History, search string) {
	const (
		segments   = "{kind: segments, tokens: 7}"
		paragraphs = `{kind: segments, tokens: 50, stop: ["\n\n", "箱"]}`
		mask       = "{kind: mask_observations, keep: 1, trigger: {kind: prompt_tokens, max: 500}}"
		recent     = "{kind: keep_recent, keep: 2, trigger: {kind: prompt_tokens, max: 800}}"
		summarize  = "kind: summarize, max_prompt_tokens: 800, max_reply_tokens: 77"
		prefix     = "kind: prefix_summary, window: 1000, reserve_tokens: 200, keep_recent_tokens: 50, max_reply_tokens: 77"
	)
	for _, m := range []struct {
		name, context                          string
		sameMessages, rewrites, notes, inPlace bool
	}{
		{name: "append_only", context: "append_only"},
		{name: "segments", context: segments, sameMessages: true},
		{name: "segments that end at a text", context: paragraphs, sameMessages: true},
		{name: "context_tools", context: "context_tools"},
		{name: "censor", context: "censor"},
		{name: "keep_recent", context: recent, rewrites: true},
		{name: "mask_observations", context: mask, rewrites: true},
		{name: "summarize", context: "{" + summarize + "}", rewrites: true, notes: true},
		{name: "prefix_summary", context: "{" + prefix + "}", rewrites: true, notes: true},
		{name: "prefix_summary in place", context: "{in_place: true, " + prefix + "}", rewrites: true, notes: true, inPlace: true},
		{
			name: "workspace and summarize in place", rewrites: true, notes: true, inPlace: true,
			// The tools of the workspace take about 700 tokens of each prompt.
			context: "[workspace, {kind: summarize, in_place: true, max_prompt_tokens: 1500, max_reply_tokens: 77}]",
		},
		{name: "censor in a list", context: "[" + segments + ", censor, " + recent + "]", rewrites: true},
		{
			name: "segments, masks and notes", rewrites: true, notes: true, inPlace: true,
			context: "[" + paragraphs + ", " + mask + ", {kind: summarize, in_place: true, keep_turns: 2, max_folds: 4, max_prompt_tokens: 500, max_reply_tokens: 77}]",
		},
	} {
		t.Run(m.name, func(t *testing.T) {
			got := p.perform(t, history, search, "context="+m.context)
			require.Equal(t, slices.Sorted(maps.Keys(want.given)), slices.Sorted(maps.Keys(got.given)))
			last := got.rows[len(got.rows)-1]
			require.Equal(t, m.rewrites, !strings.Contains(string(last.Messages), "#1# "), "the model no longer sees the first observation")
			require.Equal(t, m.notes, len(got.notes) > 0)
			require.Regexp(t, `^(My notes #\d#)*$`, strings.Join(got.notes, ""))
			require.Equal(t, search == asTree, len(last.Branch) > 2)
			require.Equal(t, m.inPlace, slices.ContainsFunc(got.rows, hasTaskAndFold))
			if m.sameMessages {
				require.JSONEq(t, string(want.rows[0].Messages), string(last.Messages))
			}
		})
	}
}

func hasTaskAndFold(s *dataset.Sample) bool {
	return s.Spans[0].Tag == rollout.TagTask && s.Spans[len(s.Spans)-1].Tag == rollout.TagFold
}

func TestAModelCannotDropWhatItsRewardSees(t *testing.T) {
	p := newScreenplay(0, "tools.py")
	p.calls[2] = "<tool_call>\n{\"name\": \"drop_messages\", \"arguments\": {\"from\": 1, \"to\": 2}}\n</tool_call>"
	p.observations[2] = "dropped 2 messages; 2 are left before this call"
	got := p.perform(t, render.Keep, asGroup, "context=context_tools")
	require.NotContains(t, string(got.rows[len(got.rows)-1].Messages), "#1#")
}

func TestAMistakeAmongAgentsIsTheReplyThatWasMeant(t *testing.T) {
	slowtest.Mark(t)
	judge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"choices": [{"message": {"role": "assistant", "content": "{\"score\": 0, \"mistake_turn\": 1}"}, "finish_reason": "stop"}]}`)
	}))
	defer judge.Close()
	file, err := filepath.Abs("testdata/episode/critic.py")
	require.NoError(t, err)
	for _, keys := range []string{
		"path: " + file + ", name: in_completion", "path: " + file + ", name: among_all",
		"kind: judge, url: '" + judge.URL + "/v1', model: m, rubric: Be fair.",
	} {
		w := newWalker(t, "player: {kind: program, command: [python3, "+file+"], models: {critic: policy, solver: policy}}, credit: mistake, search: {size: 2}, reward: {"+keys+"}")
		w.write("tasks.jsonl", `{"prompt": "Walk."}`)
		dir := newDir(t)
		_, err := w.run(t.Context(), dir)
		require.NoError(t, err)
		got := map[string][]float32{}
		for _, tree := range walksOf(t, dir) {
			for _, turn := range tree[0].turns {
				got[turn.row.Info.Agent] = append(got[turn.row.Info.Agent], turn.row.Advantages[turn.At])
			}
		}
		require.Equal(t, map[string][]float32{"solver": {0, -1, 0}, "critic": {0, 0, 0}}, got, keys)
	}
}

func TestABuiltInRewardReadsNoObservations(t *testing.T) {
	_, err := newWalker(t, "env: walk, reward: {kind: exact, text: reply}").run(t.Context(), newDir(t))
	require.ErrorContains(t, err, "would find answers in the observations")
}
