package method

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env/python"
	"focus/internal/turn/content"
	"focus/internal/turn/picture"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

const unchangedRows = "SEED a page-a b page-b c page-c done"

func TestWhatAManagerLeavesInTheRows(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	for _, c := range []struct {
		name, source, rows, noted string
		steps                     int
		reading
	}{
		{name: "it runs once before each turn", source: `
def compact(c):
    c.state["n"] = c.state.get("n", 0) + 1
    note(c.turn, len(c.messages), c.state["n"], c.folds, c.row.pop("topic"), len(c.last_turns(2)), c.last_turns(0))`,
			rows: unchangedRows, steps: 4, noted: "0 2 1 0 owls 0 []; 1 4 2 0 owls 2 []; 2 6 3 0 owls 4 []; 3 8 4 0 owls 4 []"},
		{name: "None forgets edits in place", source: `
def compact(c):
    note(c.messages[1]["content"], c.seed[1]["content"])
    c.messages[1]["content"] = c.seed[1]["content"] = "x"`,
			rows: unchangedRows, steps: 4, noted: "TASK TASK; TASK TASK; TASK TASK; TASK TASK"},
		{name: "an equal conversation is no fold", source: `
def compact(c):
    note(c.folds)
    return copy.deepcopy(c.messages)`, rows: unchangedRows, steps: 4, noted: "0; 0; 0; 0"},
		{name: "copies keep their ids", source: `
def compact(c):
    note(c.folds)
    return json.loads(json.dumps(c.seed + c.last_turns(1)))`,
			rows: "SEED a page-a b | SEED b page-b c | SEED c page-c done", steps: 4, noted: "0; 0; 0; 1"},
		{name: "a call that is edited in place is rendered anew", source: `
def compact(c):
    if c.turn == 3:
        c.messages[2]["tool_calls"][0]["function"]["arguments"] = {"page": "z"}
        return c.messages`,
			rows: `SEED a page-a b page-b c | SEED <tool_call> {"name": "read", "arguments": {"page": "z"}} </tool_call> page-a b page-b c page-c done`, steps: 4},
		{name: "a slice repeats no task, and keeps no result without its call", source: `
def compact(c):
    return c.seed + c.messages[-3:]`, rows: "SEED a page-a b | SEED b page-b c | SEED c page-c done", steps: 4},
		{name: "the seed outlasts its removal", source: `
def compact(c):
    return [user("other")] if c.turn == 0 else c.seed + c.last_turns(9)`, rows: "other a | " + unchangedRows, steps: 4},
		{name: "a new result answers the open call", source: `
def compact(c):
    if c.turn == 2:
        return c.messages[:3] + [{"role": "tool", "content": "report"}]
    if c.turn == 3:
        note(c.messages[3]["tool_call_id"], c.messages[3]["name"])`, rows: "SEED a page-a b | SEED a report c page-c done", steps: 4, noted: "call_0 read"},
		{name: "notes in place cost a step", source: `
trigger = Turns(2)
async def compact(c):
    note("before")
    notes = await c.ask(c.messages + [user("Notes?")])
    note(notes.truncated)
    return c.seed + [user(notes)] + c.last_turns(1)`,
			rows: "SEED a page-a b page-b Notes? NOTES | SEED NOTES b page-b c page-c done", steps: 5, noted: "before; False"},
		{name: "a question goes on from the one before", source: `
trigger = Turns(3)
async def compact(c):
    first = [user("One?")]
    notes = await c.ask(first)
    cut = await c.ask(first + [{"role": "assistant", "content": notes}, user("Two?")], max_tokens=3)
    note(notes.reasoning, cut.truncated)
    return c.seed + [user(notes)]`, notes: "<think>hm</think>NOTES",
			rows: "SEED a page-a b page-b c | One? <think>hm</think>NOTES Two? <th | SEED NOTES done", steps: 5, noted: "hm True"},
		{name: "questions together", source: `
trigger = Turns(3)
async def compact(c):
    return c.seed + [user("+".join(await asyncio.gather(*[c.ask([user(f"{n}?")], n) for n in (2, 3)])))]`, notes: "NOTES",
			rows: "SEED a page-a b page-b c | 2? NO | 3? NOT | SEED NO+NOT done", steps: 5},
		{name: "a question that changes nothing", source: `
async def compact(c):
    note(c.turn, c.folds)
    if c.turn == 1:
        await c.ask(c.messages + [user("Fold?")])`,
			rows: "SEED a page-a Fold? NOTES | " + unchangedRows, steps: 5, noted: "0 0; 1 0; 2 0; 3 0"},
		{name: "an untrained question ends no row", source: `
async def compact(c):
    if c.turn == 1:
        await c.ask(c.messages + [user("Fold?")], train=False)`, rows: unchangedRows + " | SEED a page-a Fold? NOTES", steps: 5},
		{name: "notes that would overfill a sequence begin another", source: `
trigger = Turns(3)
async def compact(c):
    return c.seed + [user(await c.ask(c.messages + [user("Notes?")], 900))]`, MaxResponseTokens: 1000,
			rows: "SEED a page-a b page-b c | SEED a page-a b page-b c page-c Notes? NOTES | SEED NOTES done", steps: 5},
		{name: "notes do not take the last step", source: `
trigger = Turns(3)
async def compact(c):
    return c.seed + [user(await c.ask([user("Notes?")]))]`, MaxSteps: 4, FinalAnswer: new(false),
			rows: "SEED a page-a b page-b c | Notes? NOTES | SEED NOTES done", steps: 4},
		{name: "it acts before the final answer", source: `
def compact(c):
    return c.seed`, MaxSteps: 1, FinalInstruction: "NOW", rows: "SEED a | SEED NOW b", steps: 2},
		{name: "None fills a spent counter too", source: `
trigger = StateCounter() | PromptTokens(9999)
def compact(c):
    note(c.turn)`, round: 2, rows: unchangedRows, steps: 4, noted: "2"},
		{name: "a trigger of the user", source: `
class Saw(Trigger[dict]):
    def check(self, state):
        state["page"] = "page-a"
    def fires(self, prompt, state):
        return state["page"].encode() in bytes(i for i in prompt if i < 256)
    def relieve(self, state):
        note(state)
        return {"page": "page-z"}
class Restart(ContextManager):
    trigger = Saw() | Turns(2)
    async def compact(self, compaction: Compaction[dict]) -> CompactionResult[dict]:
        return CompactionResult(tuple(compaction.seed), {**compaction.state, "at": compaction.turn})`,
			rows: "SEED a | SEED b page-b c | SEED done", steps: 4, noted: "{'page': 'page-a', 'at': 1}; {'page': 'page-z', 'at': 3}"},
		{name: "an object of the file, with its limits", source: `
class Short(ContextManager):
    final_answer = False
    def __init__(self, tokens):
        self.max_tokens = tokens
    def compact(self, c):
        pass
context = Short(2)`, MaxSteps: 1, rows: "SEED <tool_call>{", steps: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := c.play(t, b.load(t, c.source))
			assert.Equal(t, c.rows, briefRows(s))
			assert.Equal(t, c.steps, s.Steps())
			assert.Equal(t, c.noted, b.noted(t))
		})
	}
}

func TestAClassKeepsTheLastFourMessagesAbove4096Tokens(t *testing.T) {
	m := newManagerBench(t, python.Config{}).load(t, `
from focus_rollouts.context import Compaction, CompactionResult, ContextManager, PromptTokens

class KeepRecent(ContextManager):
    trigger = PromptTokens(4096)

    async def compact(self, compaction: Compaction) -> CompactionResult:
        recent = compaction.messages[-4:]
        return CompactionResult((*compaction.seed, *recent), compaction.state)

context = KeepRecent()`)
	long := strings.Repeat("~", 2000)
	s := reading{MaxTokens: 4096, replies: []string{long + readPage("a"), readPage("b"), readPage("c"), long + readPage("d"), "done"}}.play(t, m)
	assert.Equal(t, "SEED a page-a b page-b c page-c d | SEED c page-c d page-d done", strings.ReplaceAll(briefRows(s), long+" ", ""))
}

func TestAManagerAtItsLimits(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	second := slices.Collect(reading{}.play(t).Turns())[1].PrefixLen
	const restart = "\ntrigger = PromptTokens(%d)\ndef compact(c):\n    note(c.turn, c.tokens)\n    return c.seed"
	two := reading{replies: []string{readPage("a"), "done"}}
	two.play(t, b.load(t, fmt.Sprintf(restart, second)))
	assert.Empty(t, b.noted(t))
	two.play(t, b.load(t, fmt.Sprintf(restart, second-1)))
	assert.Equal(t, fmt.Sprint(1, second), b.noted(t))

	two.window = second
	assert.Equal(t, "SEED a | SEED done", briefRows(two.play(t, b.load(t, fmt.Sprintf(restart, 99999)))), "a full context comes before the trigger")
	b.noted(t)
	for source, want := range map[string]rollout.StopReason{
		"return None":                           rollout.StopContextFull,
		"return c.messages + [user('more')]":    rollout.StopFoldStuck,
		"await c.ask(c.messages + [user('?')])": rollout.StopFoldFailed,
	} {
		s := two.play(t, b.load(t, "\ntrigger = Turns(1)\nasync def compact(c):\n    note(c.turn)\n    "+source))
		assert.Equal(t, want, s.Reason())
		assert.True(t, s.Truncated, source)
		assert.Equal(t, "1", b.noted(t), source)
	}
	for limit, cut := range map[int]bool{2: true, 99: false} {
		s := reading{MaxFoldFailures: 1}.play(t, b.load(t, fmt.Sprintf("\nasync def compact(c):\n    await c.ask([user('?')], %d)\n    raise IncompleteCompactionError('no tags')", limit)))
		assert.Equal(t, rollout.StopFoldFailed, s.Reason())
		assert.Equal(t, cut, s.Truncated)
		assert.Contains(t, s.Last().Issue, "no tags")
	}
}

func TestAManagerInAList(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	cut := contexts.Segments{Tokens: 4}
	assert.Equal(t, unchangedRows, briefRows(reading{}.play(t, cut, b.load(t, "\ndef compact(c):\n    note(c.turn)"))))
	assert.Equal(t, "0; 1; 2; 3", b.noted(t), "segments change nothing for a manager that does not read them")

	s := reading{replies: []string{"0123456789abcd"}}.play(t, cut, b.load(t, `
def trimmed(c):
    note(c.turn, c.open_text)
    return {"role": "assistant", "ids": c.open_ids[:1] + ["~"] + c.open_ids[-2:] if len(c.open_ids) > 4 else c.open_ids}
def compact(c):
    return c.messages + [trimmed(c)]`))
	assert.Equal(t, "SEED 01234567 | SEED 0~6789ab | SEED 0~abcd", briefRows(s))
	assert.Equal(t, "0 ; 0 0123; 0 01234567; 0 0~6789ab", b.noted(t))
	assert.Equal(t, "0123456789abcd", s.Episode().Replies[0].Content)
	assert.False(t, s.Truncated)

	s = reading{MaxSteps: 1}.play(t, cut, b.load(t, "\nasync def compact(c):\n    if len(c.open_ids) == 4:\n        await c.ask([user('?')])"))
	assert.Equal(t, "page-a", s.Episode().Completion()[1].Content, "notes do not turn an open reply into the final answer")

	recent := contexts.WithoutStep(contexts.KeepRecent{Trigger: contexts.Turns{Every: 3}, Keep: 2})
	s = reading{}.play(t, recent, contexts.WithoutStep(b.load(t, `
async def compact(c):
    if c.turn == 1:
        return c.seed + [user(await c.ask([user("?")])), user("more")]  + c.last_turns(1)`)))
	assert.True(t, strings.HasSuffix(briefRows(s), "| SEED NOTES more c page-c done"), "another manager keeps the notes: %s", briefRows(s))
	assert.Equal(t, 4, s.Steps())
}

func TestTheToolsOfAManager(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	m := b.load(t, `
class Tools:
    def return_(self, c, pages: list[str], weight: float = 1):
        """Go back.

        Args:
            pages: Those to keep in mind.
        """
        c.state["kept"] = c.state.get("kept", []) + pages
        c.messages = c.seed
        if not pages[0].islower():
            raise ContextError("No such page.")
        return c.state["kept"]
    def helper(self):
        pass`)
	schemas := m.Abilities().Schemas
	require.Len(t, schemas, 1)
	assert.JSONEq(t, `{"type": "object", "required": ["pages"], "properties": {"weight": {"type": "number"},
		"pages": {"type": "array", "items": {"type": "string"}, "description": "Those to keep in mind."}}}`, string(schemas[0].Parameters))
	var r reading
	var want []string
	for _, call := range [][2]string{
		{`{"pages":["a"]}`, "['a']"},
		{`{"pages":["B"]}`, "No such page."},
		{`{"pages":[1]}`, "Nothing changed: the argument pages does not fit its schema."},
		{`{}`, "Nothing changed: the argument pages is missing."},
		{`{"pages":["a"],"c":1}`, "Nothing changed: there is no argument c."},
		{`{"pages":["c"],"weight":2}`, "['a', 'c']"},
	} {
		r.replies = append(r.replies, oddCall("return", call[0]))
		want = append(want, call[1])
	}
	r.replies = append(r.replies, "done")
	s := r.play(t, m)
	for i, reply := range s.Episode().Replies[:len(want)] {
		assert.Equal(t, want[i], reply.Observations[0].Content)
	}
	assert.Equal(t, 1, s.ContextVersion)
	assert.Equal(t, "SEED "+r.replies[5]+" ['a', 'c'] done", strings.Split(briefRows(s), " | ")[1])
}

func TestAToolLeavesTheReplyThatCallsIt(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	const source = "\nclass Tools:\n    def clear(self, c):\n        'Clear.'\n        c.messages = [{**m, 'content': 'x'} for m in c.messages]"
	r := reading{replies: []string{oddCall("clear", "{}"), "done"}}
	assert.Equal(t, "x x "+r.replies[0]+" Done. done", strings.Split(briefRows(r.play(t, b.load(t, source))), " | ")[1])
	_, err := r.try(t, b.load(t, source+" + [user('more')]"))
	assert.ErrorContains(t, err, `message 2 calls "clear"`)
}

func TestEachBranchHasItsOwnStateAndRandomNumbers(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	m := b.load(t, `
async def draw():
    return random.random()
async def compact(c):
    c.state = [*c.state, c.messages[-1]["content"]]
    if c.turn == 2:
        return [user(c.state), user(await asyncio.create_task(draw()))]`)
	play := func(from *rollout.State, branch string, said ...string) []agent.Checkpoint {
		a := reading{BranchPoints: rollout.EveryDecision{}, replies: said}.newAgent(t, m)
		path, err := a.Play(t.Context(), agent.Expansion{Task: pagesTask, From: from, Branch: branch, Keep: from == nil})
		require.NoError(t, err)
		return path
	}
	fork := play(nil, "0")[0].State
	first := play(&fork, "1", readPage("x"), "done")[0].State.Messages
	again := play(&fork, "1", readPage("y"), "done")[0].State.Messages
	other := play(&fork, "2", readPage("x"), "done")[0].State.Messages
	assert.Equal(t, "['TASK', 'page-a', 'page-x']", first.At(0).Content)
	assert.Equal(t, "['TASK', 'page-a', 'page-y']", again.At(0).Content)
	assert.Equal(t, first.At(1), again.At(1))
	assert.NotEqual(t, first.At(1), other.At(1))
}

func TestAManagerKeepsItsStateThroughGivenTurns(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	a := reading{replies: []string{"done"}}.newAgent(t, b.load(t, "\ndef compact(c):\n    c.state = [*c.state, c.turn]\n    note(c.state)"))
	task := pagesTask
	task.Solved = &rollout.Solved{Messages: reading{}.play(t).Episode().Completion(), Turns: 2, Proven: true}
	start, _, err := a.Follow(t.Context(), task, "given")
	require.NoError(t, err)
	_, err = a.Play(t.Context(), agent.Expansion{Task: task, Start: &start, Branch: "0"})
	require.NoError(t, err)
	assert.Equal(t, "[0]; [0, 1]; [0, 1, 2]; [0, 1, 2]", b.noted(t), "the trial of the fold after the start leaves no state")
}

func TestAManagerMovesPictures(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	shown, drawn := picturetest.New(t, 32, 32, 1), picturetest.New(t, 32, 32, 2)
	url, err := picture.AppendURL(nil, drawn)
	require.NoError(t, err)
	m := b.load(t, `
def compact(c):
    text, picture = c.messages[0]["content"]
    return c.messages + [{"role": "user", "content": [picture, text, {"type": "image_url", "image_url": {"url": "`+string(url)+`"}}]}]`)
	seed := []rollout.Message{rollout.User("look").WithPicture(shown)}
	c := contexts.Compaction{Messages: seed, Seed: seed, Rollout: rollout.NewState(pagesTask, seed, nil, nil), Agent: reading{}.newAgent(t)}
	res, err := m.Compact(t.Context(), c)
	require.NoError(t, err)
	assert.Equal(t, seed[0], res.Messages[0])
	assert.Equal(t, shown.SHA256+"look"+drawn.SHA256, content.Text(res.Messages[1], func(p rollout.Picture) string { return p.SHA256 }))
}

func TestOnlyNewMessagesAreSent(t *testing.T) {
	m := &manager{function: &function{job: &Job{}}}
	rs := rollout.NewState(pagesTask, []rollout.Message{rollout.User("TASK")}, nil, nil)
	for turn := range 5 {
		v := m.newManagerCall(&contexts.Compaction{Messages: rs.Messages.From(0), Seed: rs.Seed, Rollout: rs})
		added, err := v.takeUpdate()
		require.NoError(t, err)
		assert.Len(t, added.Messages, 1)
		assert.Equal(t, turn == 0, added.Start != nil)
		rs = withData(rs, v.branchData()).WithMessages(rollout.User("more"))
	}
}
