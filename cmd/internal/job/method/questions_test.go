package method

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/env/python"
	"focus/policy/scripted"
	"focus/rollout"
)

// counting is a task whose tool `add` appends a letter, answers with all letters so far, and earns 1. "z" ends it.
//
// The model follows the last plan of its prompt. After "[add:a own:b]" it calls add(x="a"), then own(x="b"), and then
// says "done". So it has no state, and questions can come in any order.
type counting struct {
	agent.Config
	plan     string
	byReplay bool
	// onQuestion is called for each request whose plan is "[?]".
	onQuestion func()
}

var planPattern = regexp.MustCompile(`\[([a-z?][a-z:+ ]*)\]`)

func (c *counting) reply(_ context.Context, call scripted.Call) ([]rollout.TokenID, error) {
	prompt := string(scripted.Bytes{}.AppendBytes(nil, call.Prompt.Tokens.Slice()))
	plans := planPattern.FindAllStringSubmatchIndex(prompt, -1)
	at := plans[len(plans)-1]
	moves := append(strings.Fields(prompt[at[2]:at[3]]), "done")
	move := moves[min(len(moves), strings.Count(prompt[at[1]:], "<|im_start|>assistant"))-1]
	if move == "?" && c.onQuestion != nil {
		c.onQuestion()
	}
	text := ""
	for part := range strings.SplitSeq(move, "+") {
		name, x, isCall := strings.Cut(part, ":")
		switch {
		case isCall:
			text += oddCall(name, `{"x":"`+x+`"}`)
		case part == "broken":
			text += "<tool_call>{</tool_call>"
		default:
			text += part
		}
	}
	return scripted.Encode(text + "<|im_end|>"), nil
}

type replayed struct{ env.Env }

func (e replayed) Abilities() env.Abilities {
	can := e.Env.Abilities()
	return env.Abilities{Tools: can.Tools, Score: can.Score, ObservationHash: env.HashObservations}
}

func (c counting) newAgent(t testing.TB, m contexts.Manager) *agent.Agent {
	add := func(_ context.Context, call env.Call[string], a struct{ X string }) (env.Effect[string], error) {
		return env.Effect[string]{State: call.State + a.X, Result: "=" + call.State + a.X, Reward: new(1.0), Done: a.X == "z"}, nil
	}
	schema := json.RawMessage(`{"type":"object"}`)
	letters, err := env.NewToolEnv(env.ToolConfig[string]{
		Name: "letters",
		Open: func(context.Context, rollout.Task) (string, []rollout.Message, error) {
			return "", []rollout.Message{rollout.User("[" + c.plan + "]")}, nil
		},
		Tools: []env.Tool[string]{
			env.WriteTool(rollout.ToolSchema{Name: "add", Parameters: schema}, add),
			env.WriteTool(rollout.ToolSchema{Name: "put", Parameters: schema}, add),
		},
	})
	require.NoError(t, err)
	c.Env = endsAtWords{letters}
	if c.byReplay {
		c.Env = replayed{c.Env}
	}
	c.Policy = scripted.NewWindow(c.reply, 4096)
	c.Context = m
	c.UniqueCallIDs = true
	a, err := agent.New(c.Config)
	require.NoError(t, err)
	return a
}

func (c counting) play(t testing.TB, m contexts.Manager) rollout.State {
	path, err := c.newAgent(t, m).Play(t.Context(), agent.Expansion{Task: pagesTask, Branch: "0"})
	require.NoError(t, err)
	return path[len(path)-1].State
}

// briefEpisode returns the names of the calls and the texts that rewards read.
func briefEpisode(s rollout.State) string {
	var words []string
	for _, m := range s.Episode().Main().Completion() {
		for _, call := range m.ToolCalls {
			words = append(words, call.Name)
		}
		words = append(words, strings.Fields(m.Content)[:min(1, len(m.Content))]...)
	}
	return strings.Join(words, " ")
}

// delegating returns a manager whose tool `sub` has this body.
func delegating(body string) string {
	return `
def own(x: str):
    "Own."
    if x == "no":
        raise ContextError("refused")
    return x.upper()
results = lambda reply: [call.result and call.result[:8] for call in reply.calls]
class M:
    async def sub(self, c, x: str):
        "Sub."
        ask = lambda plan, **keys: c.ask([user("[" + plan + "]")], **keys)
        ` + strings.ReplaceAll(body, "\n", "\n        ")
}

func TestTheCallsOfAQuestionArePartOfTheEpisode(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	for _, c := range []struct {
		name, source, plan, episode, noted string
		reward                             float64
		rows                               int
	}{
		{name: "from a tool", source: delegating("r = await ask('add:b put:c', tools=True)\nnote(results(r), r.calls[1].arguments)\nreturn r"),
			episode: "add =a sub done add =ab put =abc add =abcd done", reward: 4, rows: 2, noted: "['=ab', '=abc'] {'x': 'c'}"},
		{name: "untrained", source: delegating("return await ask('add:b', tools=True, train=False)"),
			episode: "add =a sub done add =ab add =abd done", reward: 3, rows: 2},
		{name: "the tool refuses afterwards", source: delegating("await ask('add:b', tools=True)\nraise ContextError('no')"),
			episode: "add =a sub no add =ab add =abd done", reward: 3, rows: 2},
		{name: "two calls in one reply", plan: "sub:b+sub:c add:d", source: delegating("return await ask('add:' + x, tools=True)"),
			episode: "sub sub done done add =b add =bc add =bcd done", reward: 3, rows: 3},
		{name: "a call ends the episode", plan: "sub:z+sub:c add:d", source: delegating("await ask('add:' + x + ' add:y', tools=True, train=False)\nnote('after')"),
			episode: "sub sub The The add =z", reward: 1, rows: 2},
		{name: "one after another", source: delegating("await asyncio.gather(ask('add:b own:x add:c', tools=[True, own]), ask('add:e add:f', tools=True))"),
			episode: "add =a sub Done. add =ab add =abc add =abce add =abcef add =abcefd done", reward: 6, rows: 3},
		{name: "within another", source: delegating("return await ask('add:b sub:in add:e' if x == 'x' else 'add:c', tools=[True, self.sub])"),
			episode: "add =a sub done add =ab add =abc add =abce add =abced done", reward: 5, rows: 3},
		{name: "only the given tools run", source: delegating("note(results(await ask('put:b own:no own:x+add:y add:c', tools=['add', own])))"),
			episode: "add =a sub Done. add =ac add =acd done", reward: 3, rows: 2, noted: "['Not run:', 'refused', 'Not run:', 'Not run:', '=ac']"},
		{name: "steps", source: delegating("for n in 0, 1: note(results(await ask('add:b add:c add:e', tools=True, steps=n)))"),
			episode: "add =a sub Done. add =ab add =abd done", reward: 3, rows: 3, noted: "[None]; ['=ab', None]"},
		{name: "own tools stay outside", source: delegating("note(*map(results, await asyncio.gather(ask('own:b broken own:c', tools=[own]), ask('own:e', tools=[own]))))"),
			episode: "add =a sub Done. add =ad done", reward: 2, rows: 3, noted: "['B', 'C'] ['E']"},
		{name: "too many", source: delegating("while True: await ask('a')"), plan: "add:a sub:x",
			episode: "add =a sub the done", reward: 1, rows: 1025},
		{name: "depth", source: delegating("return (await ask('sub:x', tools=[self.sub])).calls[0].result"),
			episode: "add =a sub questions add =ad done", reward: 2, rows: 9},
		{name: "from compact", plan: "add:b", source: `
async def compact(c):
    await c.ask([user("[add:a]" if c.turn == 0 else "[add:c]")], tools=True)
    if c.turn == 1:
        return [user("[add:d]")]`, episode: "add =a add =ab add =abc add =abcd add =abcdc done", reward: 5, rows: 5},
		{name: "it ends the episode in compact", plan: "add:b", source: `
trigger = Turns(1)
async def compact(c):
    await c.ask([user("[add:z]")], tools=True)`, episode: "add =b add =bz", reward: 2, rows: 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := counting{plan: c.plan, byReplay: true, BranchPoints: rollout.EveryDecision{}}
			if c.plan == "" {
				task.plan = "add:a sub:x add:d"
				task.MaxSteps = 4 // the questions of a tool use none
			}
			a := task.newAgent(t, b.load(t, c.source))
			path, err := a.Play(t.Context(), agent.Expansion{Task: pagesTask, Branch: "0", Keep: true})
			require.NoError(t, err)
			assert.Equal(t, c.noted, b.noted(t))
			ends := []rollout.State{path[len(path)-1].State}
			for _, from := range path[:len(path)-1] {
				branch, err := a.Play(t.Context(), agent.Expansion{Task: pagesTask, Branch: "1", From: &from.State})
				require.NoError(t, err)
				ends = append(ends, branch[0].State)
			}
			b.noted(t)
			for _, s := range ends {
				reward, _ := s.Reward()
				require.Equal(t, c.episode, briefEpisode(s))
				require.InDelta(t, c.reward, reward, 0)
				require.Len(t, rowTexts(s), c.rows)
				requireOwnSeedsAndCallIDs(t, s)
			}
		})
	}
}

func requireOwnSeedsAndCallIDs(t *testing.T, s rollout.State) {
	seen := map[any]bool{}
	for turn := range s.Turns() {
		require.False(t, seen[turn.Sampling.Seed])
		seen[turn.Sampling.Seed] = true
	}
	replies := s.Episode().Numbered()
	require.Len(t, replies, s.Replies())
	for _, r := range replies {
		for i, call := range r.ToolCalls {
			require.False(t, seen[call.ID])
			require.Equal(t, call.ID, r.Observations[i].ToolCallID)
			seen[call.ID] = true
		}
	}
}

func TestAQuestionBeginsAndStops(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	s := counting{plan: "sub:x"}.play(t, b.load(t, delegating(`note(await ask("abcdef", begin="c, so ", stop="c"))
note((await ask("abcdef", begin="<think>", stop=["d"])).reasoning)`)))
	require.Equal(t, "c, so abc; abcd", b.noted(t))
	require.Equal(t, scripted.Encode("abc"), slices.Collect(s.Turns())[1].Sampled())
}

func TestTheQuestionsOfAToolLeaveTokensForTheNextReply(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	m := b.load(t, delegating(`note((await ask("add:b " * 9, tools=True)).truncated)
await ask("more")`))
	s := counting{plan: "sub:x", MaxRolloutTokens: 160}.play(t, m)
	require.Equal(t, "True", b.noted(t))
	require.Equal(t, rollout.StopAnswered, s.Reason())
	require.Equal(t, 160-160/8+len("done."), s.Generated())
}

const gathers = `
async def one(c, i):
    await asyncio.sleep(%s)
    try:
        return await c.ask([user(%s)], max_tokens=10)
    except IncompleteCompactionError:
        pass
async def compact(c):
    asked = [one(c, i) for i in range(%d)]
    %s`

const (
	together = "await asyncio.gather(*asked)"
	inOrder  = "for question in asked: await question"
)

func TestGatheredQuestionsEqualThoseInOrder(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	requests := func(s rollout.State) (all []string) {
		for turn := range s.Turns() {
			all = append(all, fmt.Sprint(turn.Context.Slice(), turn.Sampling.Seed, turn.Sampling.MaxTokens))
		}
		return all
	}
	for _, text := range []string{`f"{i}[abcdefgh]"`, `f"{i}[abcdefgh]" * (999 if i == 2 else 1)`} {
		gathered := b.load(t, fmt.Sprintf(gathers, "(6 - i) / 500", text, 6, together))
		ordered := b.load(t, fmt.Sprintf(gathers, "0", text, 6, inOrder))
		for _, tokens := range []int{0, 30, 60, 62, 70} {
			task := counting{plan: "done", MaxRolloutTokens: tokens}
			require.Equal(t, requests(task.play(t, ordered)), requests(task.play(t, gathered)), "%s with %d tokens", text, tokens)
		}
	}
}

func TestGatheredQuestionsAreSampledTogether(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	var arrived sync.WaitGroup
	arrived.Add(8)
	task := counting{plan: "done", MaxRolloutTokens: 100, onQuestion: func() {
		arrived.Done()
		arrived.Wait()
	}}
	require.Equal(t, 9, task.play(t, b.load(t, fmt.Sprintf(gathers, "i / 500", `"[?]"`, 8, together))).Len())
}

// The order without timing is that of release 0.5.0.
func TestTheOrderOfQuestionsInTasks(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	for _, c := range []struct{ name, first, second, start, want string }{
		{"nested", "await ask('a'); await gather(ask('d'), ask('e'))", "await gather(ask('b'), ask('c')); await ask('f')", "", "abcdef"},
		{"a shared future", "await shared; await ask('b')", "shared.set_result(await ask('a'))", "", "ab"},
		{"polling", "while not shared.done(): await asyncio.sleep(0.05)", "shared.set_result(await ask('a'))", "", "a"},
		{"a thread", "await loop.run_in_executor(None, int); await ask('a')", "await ask('b')", "", "ab"},
		{"created tasks", "await asyncio.sleep(0.02); await ask('a')", "await ask('b')", "asyncio.create_task", "ab"},
	} {
		s := counting{plan: "x"}.play(t, b.load(t, fmt.Sprintf(`
from asyncio import gather
async def compact(c):
    ask = lambda text: c.ask([user("[" + text + "]")])
    loop = asyncio.get_running_loop()
    shared = loop.create_future()
    async def first():
        %s
    async def second():
        %s
    await gather(%[3]s(first()), %[3]s(second()))`, c.first, c.second, c.start)))
		var got strings.Builder
		for turn := range s.Turns() {
			got.WriteString(turn.Reply.Content)
		}
		assert.Equal(t, c.want+"x", got.String(), c.name)
	}
}

func TestSubAgentsAreNeverGiven(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	call := rollout.ToolCall{ID: "call_0", Name: "sub", Arguments: json.RawMessage(`{"x":"b"}`)}
	task := pagesTask
	task.Solved = &rollout.Solved{Turns: 1, Messages: []rollout.Message{
		{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}}, rollout.ToolResult(call, "done"), rollout.Assistant("done"),
	}}
	for _, source := range []string{delegating("await ask('add:b', tools=True)"), "\nasync def compact(c):\n    await c.ask([user('[add:b]')], tools=True)"} {
		_, _, err := counting{plan: "done"}.newAgent(t, b.load(t, source)).Follow(t.Context(), task, "given")
		require.ErrorContains(t, err, "such turns cannot be given")
	}
}

// BenchmarkGatheredQuestions reports the time of eight questions over that of one, if each reply takes 200 ms.
func BenchmarkGatheredQuestions(b *testing.B) {
	bench := newManagerBench(b, python.Config{})
	task := counting{plan: "done", onQuestion: func() { time.Sleep(200 * time.Millisecond) }}
	managers := []contexts.Manager{bench.load(b, fmt.Sprintf(gathers, "0", `"[?]"`, 1, together)), bench.load(b, fmt.Sprintf(gathers, "0", `"[?]"`, 8, together))}
	var took [2]time.Duration
	for b.Loop() {
		for i, m := range managers {
			began := time.Now()
			task.play(b, m)
			took[i] += time.Since(began)
		}
	}
	b.ReportMetric(float64(took[1])/float64(took[0]), "eight/one")
}
