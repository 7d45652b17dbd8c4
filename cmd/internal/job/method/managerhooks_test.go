package method

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env"
	"focus/env/python"
)

func TestShouldCompactDecidesAndCanAskTheTrigger(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	const source = `
class Third(Trigger):
    def fires(self, prompt, state): return state["turn"] == 3
class A(ContextManager):
    trigger = %s
    def should_compact(self, rs, prompt):
        "A docstring does not make it a tool."
        assert len(prompt) == rs.tokens
        rs.state["turn"] = rs.turn
        return %s
    def compact(self, c):
        note(c.state["turn"])
        return c.seed`
	const usual = "super().should_compact(rs, prompt)"
	for _, c := range []struct{ trigger, rule, turns string }{
		{"None", "rs.turn == 1", "1"},
		{"None", usual, "0; 1; 2; 3"},
		{"Turns(2)", usual, "2"},
		{"Turns(2) | Third()", usual, "2; 3"},
		{"Turns(2)", usual + " and rs.turn != 2", "3"},
		{"PromptTokens(1)", "False", ""},
	} {
		reading{}.play(t, b.load(t, fmt.Sprintf(source, c.trigger, c.rule)))
		assert.Equal(t, c.turns, b.noted(t), "%v", c)
	}
	assert.Empty(t, b.notices.String())
}

func newWorkspace(t *testing.T) contexts.Manager {
	m, err := contexts.NewWorkspace(env.MemoryConfig{MaxBytes: 40})
	require.NoError(t, err)
	return m
}

func TestAManagerSharesTheWorkspaceWithTheModelAlsoFromTheLog(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	m := b.load(t, `
class A(ContextManager):
    trigger = Turns(2)
    async def initialize(self, rs, agent):
        note(rs.turn, await rs.workspace.names(), await rs.workspace.read("mine"))
        rs.state = os.urandom(4).hex()
        await rs.workspace.write("mine", rs.row["topic"])
        return rs
    async def compact(self, c):
        note(c.checkpoint.turn, await c.workspace.names())
        notes = await c.agent.ask([user("Notes?")])
        await c.workspace.write("mine", await c.workspace.read("its") + "-" + c.state)
        return CompactionResult(c.seed, c.state, (notes,))`)
	recall := oddCall("recall", `{"name":"mine"}`)
	r := reading{log: newDecisionLog(t), replies: []string{recall, oddCall("store", `{"name":"its","text":"ü"}`), recall, "done"}}
	first := briefRows(r.play(t, m, newWorkspace(t)))
	assert.Regexp(t, `</tool_call> owls .* NOTES \| SEED \S+ ü-\w{8} done$`, first)
	assert.Equal(t, "0 [] None; 2 ['its', 'mine']", b.noted(t))
	assert.Equal(t, first, briefRows(r.play(t, m, newWorkspace(t))))
	assert.Empty(t, b.noted(t))
}

func TestAnOperationChangesAllOrNothing(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	m := b.load(t, `
class A(ContextTools):
    async def initialize(self, rs, agent):
        rs.state = []
    def schemas(self):
        word = {"type": "object", "properties": {"word": {"type": "string"}}, "required": ["word"], "additionalProperties": False}
        return ({"type": "function", "function": {"name": "pin", "parameters": word}},)
    async def operation(self, rs, name, arguments, agent):
        word = arguments["word"]
        rs.state.append(word)
        rs.messages = rs.seed
        await rs.workspace.write(word, "")
        await rs.workspace.write(word, word * 10)
        return rs, f"{name} {rs.state} {await rs.workspace.names()}", "pinned"`)
	require.NoError(t, rehearseManager(t, m))
	r := reading{}
	for _, arguments := range []string{`{}`, `{"word":1}`, `{"word":"a","b":1}`, `{"word":"long"}`, `{"word":"ok"}`} {
		r.replies = append(r.replies, oddCall("pin", arguments))
	}
	r.replies = append(r.replies, "done")
	s := r.play(t, newWorkspace(t), m)
	assert.Regexp(t, `word is missing.*word does not fit.*no argument b.*full: 40 bytes.* \| SEED \S+ pin \['ok'\] \['ok'\] done$`, briefRows(s))
	require.Equal(t, 1, s.Rewrites.Len())
	assert.Equal(t, "pinned", s.Rewrites.At(0).Effect)
	assert.Equal(t, 6, s.Steps(), "initialize costs no step")
}

func TestAHookThatCannotWorkIsRefusedBeforeTheRun(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	const (
		own        = "\nclass A(ContextManager):\n    def compact(self, c): pass\n    "
		initialize = own + "async def initialize(self, rs, agent): "
		operation  = "\nclass A(ContextTools):\n    def operation(self, *given): pass\n    "
	)
	for _, c := range []struct{ source, want string }{
		{own + "def record_reply(self): pass", "only in Go, where the exact token ids"},
		{own + "def should_compact(self, c): pass", "`def should_compact(self, rs, prompt)`"},
		{own + "async def should_compact(self, rs, prompt): pass", "cannot be async"},
		{own + "def should_compact(self, rs, prompt): return rs.workspace.names()", "cannot wait"},
		{own + "def branch_points(self): return BranchPoints()", "Return EveryDecision()"},
		{own + "def compact(self, c): return CompactionResult(c.seed, {}, ['made up'])", "only replies of c.ask"},
		{own + "def compact(self, c): Summarize().compact(c)", "needs `await`"},
		{own + "def compact(self, c): return Summarize(keep_turns=-1).compact(c)", ".py:4: Summarize.compact: context summarize: keep_turns"},
		{own + "def compact(self, c): return Summarize(sampling={'top_k': 1}).compact(c)", "write them in the job"},
		{initialize + "await Summarize().compact(rs)", "works only in `compact`"},
		{own + "async def check_policy(self, policy): pass", "cannot be async"},
		{"\nclass A(ContextManager): pass", "A does nothing"},
		{initialize + "return {}", "set rs.state"},
		{initialize + "rs.messages.pop()", "cannot change the messages"},
		{initialize + "rs.write('Well')", "in `compact`"},
		{initialize + "await agent.ask(rs.seed)", ".py:4: `initialize` cannot ask the policy"},
		{initialize + "await rs.workspace.names()", "add `workspace`"},
		{initialize + "rs.workspace.write('a', 'b')", "needs `await`"},
		{initialize + "await rs.workspace.write('a', 1)", "must be a text"},
		{operation, "define both"},
		{operation + "def schemas(self): return [{'name': 'a', 'input_schema': {}}]", "A tool is a dict"},
		{operation + "def schemas(self): return [{'name': 'a'}] * 2", "a unique name"},
		{operation + "def schemas(self): return [{'name': 'a'}]\ncontext = A(['drop'])", "only its own tools"},
		{"\nclass A(Summarize):\n    keep_turns = 1\n    def compact(self, c): pass", "`keep_turns` of this A would have no effect"},
		{"\ncontext = [Segments(4), Summarize()]", "a list of managers"},
		{own + "\ncontext = [Segments(4), A()]", "`context` and another manager"},
		{"\ninner = Summarize()\nasync def compact(c): return await inner.compact(c)", "`inner` and another manager: choose one with the key `name`"},
		{"\ncontext = Summarize(sampling={'temperature': 0.5})", "write them in the job"},
	} {
		m, err := b.tryLoad(t, c.source, ManagerConfig{})
		if err == nil {
			err = rehearseManager(t, m)
		}
		assert.ErrorContains(t, err, c.want, c.source)
	}
}

func TestTheBuiltInManagersNeedNoPackage(t *testing.T) {
	m := newBareBench(t, t.TempDir()).load(t, `
from focus_rollouts import AppendOnly, ContextTools, Segments, Summarize
context = Summarize(instruction="Take notes.")`)
	assert.JSONEq(t, `{"kind": "summarize", "instruction": "Take notes."}`, BuiltInOf(m))
}
