package method

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/python"
	"focus/rollout"
)

func TestASubAgentHasAStopReason(t *testing.T) {
	type stops = map[rollout.StopReason]int
	noting := func(arguments string) string { return delegating("note((await ask(" + arguments + ")).stop_reason)") }
	b := newManagerBench(t, python.Config{})
	for name, c := range map[string]struct {
		source, noted string
		counted       stops
		budget        int
	}{
		"an answer when told to": {source: noting("'add:b', tools=True, steps=1"), noted: "answered", counted: stops{"answered": 1}},
		"a call after the steps": {source: noting("'add:b add:c', tools=True, steps=1"), noted: "max_steps", counted: stops{"max_steps": 1}},
		"a cut reply":            {source: noting("'words', tools=True, max_tokens=2"), noted: "max_tokens", counted: stops{"max_tokens": 1}},
		"the rollout's tokens":   {source: noting("'add:b ' * 8, tools=True"), budget: 200, noted: "max_tokens", counted: stops{"max_tokens": 1}},
		"a long result":          {source: noting("'own:' + 'b' * 1500, tools=[own], max_tokens=2000"), noted: "context_full", counted: stops{"context_full": 1}},
		"a reply at the window":  {source: noting("'b' * 2500, tools=True, max_tokens=3000"), noted: "context_full", counted: stops{"context_full": 1}},
		"a long question":        {source: noting("'b' * 5000, tools=True"), counted: stops{"context_full": 1}},
		"the episode ends":       {source: noting("'add:z', tools=True"), counted: stops{"env_done": 1}},
		"a probe":                {source: noting("'words', max_tokens=1"), noted: "max_tokens", counted: stops{}},
		"tools are only shown":   {source: noting("'add:b', tools=True, steps=0"), noted: "answered", counted: stops{}},
		"too deep":               {source: delegating("await ask('sub:x', tools=[self.sub])"), counted: stops{"answered": 8, "max_depth": 1}},
		"too many":               {source: delegating("while True: await ask('a')"), counted: stops{"max_questions": 1}},
		"in a fold": {source: `
async def compact(c):
    if c.turn == 1:
        await c.ask([user("[add:a add:b]")], tools=True, steps=1)
        return [user("[done]")]`, counted: stops{"max_steps": 1}},
	} {
		t.Run(name, func(t *testing.T) {
			end := counting{plan: "sub:x", MaxRolloutTokens: c.budget}.play(t, b.load(t, c.source))
			counted := stops{}
			for turn := range end.Turns() {
				for _, stop := range turn.SubAgents {
					counted[stop]++
				}
			}
			assert.Equal(t, c.noted, b.noted(t))
			assert.Equal(t, c.counted, counted)
		})
	}
}

func TestAStopReasonKeepsTheLoggedDecisionsOfEarlierReleases(t *testing.T) {
	var d dialogue
	require.NoError(t, d.answer([]any{answer{Text: "yes", Stop: rollout.StopAnswered}, 7}))
	assert.Equal(t, digestOf([]byte(`[{"text":"yes","reasoning":"","truncated":false},7]`)), d.after)
}
