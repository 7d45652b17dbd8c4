package method

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env/python"
	"focus/internal/fault/blame"
)

func rehearseManager(t *testing.T, m contexts.Manager) error {
	a := reading{}.newAgent(t, m)
	s, err := a.Start(t.Context(), pagesTask, "rehearsal")
	require.NoError(t, err)
	return m.Abilities().Rehearse(t.Context(), s, a)
}

// failsInLine5 checks that a statement refuses the job in the rehearsal, and gives no reward in a run.
func (b *managerBench) failsInLine5(t *testing.T, def, statement, want string) {
	t.Run(statement, func(t *testing.T) {
		m := b.load(t, "\ntrigger = Turns(2)\n"+def+" compact(c):\n    c.seed\n    "+statement+"\n")
		s, err := reading{}.try(t, m)
		assert.False(t, s.Done())
		for _, err := range []error{err, rehearseManager(t, m)} {
			assert.ErrorContains(t, err, ".py:5: ")
			assert.ErrorContains(t, err, want)
		}
	})
}

func TestAFaultOfAManagerNamesItsLine(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	for statement, want := range map[string]string{
		`1 / 0`:                                   "ZeroDivisionError",
		`return c.messages + [usr("x")]`:          "NameError",
		`return c.messages + c.history`:           "`c` has no `history`",
		`c.notes = 1`:                             "c.state",
		`return c.messages[:-1]`:                  `calls "read", and its result does not follow`,
		`return c.messages[:3] + c.messages[-1:]`: `message 2 calls "read"`,
		`return c.seed + [{"role": "assistant", "content": "x"}, c.messages[-1]]`: "give the result the role user",
		`return c.messages[-1:]`:                                   "only results",
		`return c.seed + [{"role": "assistant", "content": "x"}]`:  "the chat template refuses",
		`await c.ask([{"role": "assistant", "content": "x"}] * 2)`: "the chat template refuses",
		`return []`:                                  "no list of messages",
		`return c.seed + ["notes"]`:                  "message 2 is 'notes'",
		`return [{"role": "user", "text": "x"}]`:     "the key 'text'",
		`return [{"role": "human", "content": "x"}]`: "the role 'human'",
		`return [{"role": "user", "content": 3}]`:    "`content`",
		`return c.seed + [user(c.ask(c.seed))]`:      "needs `await`",
		`await c.ask(c.seed, model="big")`:           `no model "big"`,
		`await c.ask(c.seed, max_tokens=0)`:          "max_tokens",
		`await c.ask(c.seed, steps=2)`:               "remove `steps`",
		`await c.ask(c.seed, stop=[""])`:             "not empty",
		`await c.ask(c.seed, tools=[{}])`:            "functions with docstrings",
		`await c.ask(c.seed, tools=["reed"])`:        `no tool "reed"`,
		`c.state["seen"] = {1}`:                      "must be JSON",
		`c.state[3] = 1`:                             "the key 3",
		`return c.seed + [{"ids": [65]}]`:            "no reply is open",
		`return c.seed + [{"ids": [99999]}]`:         "no token of this model",
		`getattr(c, "open" + "_ids")`:                "reads_open_reply = True",
	} {
		b.failsInLine5(t, "async def", statement, want)
	}
	b.failsInLine5(t, "def", `return c.messages[:3]`, "its result does not follow")
	b.failsInLine5(t, "def", `asyncio.run(c.ask(c.seed))`, "must be awaited within")

	endless := b.load(t, "\nasync def compact(c):\n    while True:\n        await c.ask([user('?')])")
	require.NoError(t, rehearseManager(t, endless), "real notes may end the loop")
	_, err := reading{}.try(t, endless)
	assert.ErrorContains(t, err, ".py:4: c.ask: one call may ask at most 1024 times")
}

func TestAHugeResultIsRefusedBeforeItIsEncoded(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	m := b.load(t, "\ndef compact(c):\n    return c.seed + [user('x' * 5_500_000)]")
	_, err := reading{window: 4096}.try(t, m)
	assert.ErrorContains(t, err, ".py:3: the new conversation has 5 MiB of text")
}

func TestAHangOfAManagerNamesItsLine(t *testing.T) {
	b := newManagerBench(t, python.Config{Limit: 300 * time.Millisecond})
	b.failsInLine5(t, "def", `import time; time.sleep(999)`, "python.limit")
	b.failsInLine5(t, "async def", `await asyncio.sleep(999)`, "python.limit")
}

func TestMadeUpTurnsRefuseNoSoundManager(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	m := b.load(t, "\ntrigger = Turns(1)\ndef compact(c):\n    c.messages[-1]['content'].index('page-')")
	require.NoError(t, rehearseManager(t, m))
	assert.Contains(t, b.notices.String(), ".py:4: ValueError")
	reading{}.play(t, m)
}

func TestAFileThatIsNoManagerIsRefused(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	const method = "\n    def compact(self, c): pass"
	for source, want := range map[string]string{
		"\ndef fold(c): pass":                                                "has no function `compact`",
		"\ndef compact(c, keep): pass":                                       ".py:2: missing a required argument: 'keep'",
		"\nclass A:" + method + "\nclass B:" + method:                        "has A and B",
		"\nclass A(ContextManager): pass":                                    "does nothing",
		"\nclass A(ContextManager):\n    def prepare(self): pass" + method:   ".py:3: focus calls `prepare` only in Go",
		"\nclass A:\n    trigger = 4096" + method:                            "such as PromptTokens(4096)",
		"\nclass A:\n    trigger = PromptTokens(0)" + method:                 "at least 1",
		"\nclass A:\n    trigger = Turns(2)\n    def forget(self): 'Forget'": "has no `compact`",
	} {
		_, err := b.tryLoad(t, source, ManagerConfig{})
		assert.ErrorContains(t, err, want)
	}

	_, err := reading{}.try(t, b.load(t, "\nclass A:\n    seen = []\n    def compact(self, c):\n        self.seen.append(c.turn)"))
	assert.ErrorContains(t, err, "self.seen has changed")
	assert.Equal(t, blame.Job, blame.Of(err))
}
