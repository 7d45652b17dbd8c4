package method

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/env"
	"focus/env/python"
	"focus/env/reply"
	"focus/policy/scripted"
	"focus/rollout"
)

// withAbilities is the environment of one reply, which claims other abilities.
type withAbilities struct {
	reply.Env
	can env.Abilities
}

func (w withAbilities) Abilities() env.Abilities { return w.can }

func TestARehearsalWarnsOnlyOfTurnsThatARolloutCanHave(t *testing.T) {
	const failsLater = "\ndef compact(c):\n    ['one chunk'][c.turn]"
	const withTool = "\nclass Notes:\n    def compact(self, c):\n        ['one chunk'][c.turn]\n" +
		"    def pin(self, c: Compaction):\n        'Pins.'"
	for name, c := range map[string]struct {
		env            env.Env
		source         string
		warns, refuses bool
	}{
		"one reply":             {env: reply.Env{}, source: failsLater},
		"a failure before it":   {env: reply.Env{}, source: "\nasync def compact(c):\n    int(await c.ask(c.seed))", warns: true},
		"a mistake in the code": {env: reply.Env{}, source: "\ndef compact(c):\n    c.turn and misspelt", refuses: true},
		"a tool of the manager": {env: reply.Env{}, source: withTool, warns: true},
		"moves":                 {env: withAbilities{can: env.Abilities{Unscored: true, Moves: true}}, source: failsLater, warns: true},
		"an unknown game":       {env: withAbilities{}, source: failsLater, warns: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := newManagerBench(t, python.Config{})
			m := b.load(t, c.source)
			a, err := agent.New(agent.Config{Policy: scripted.NewWindow(nil, scripted.DefaultWindow), Env: c.env, Context: m})
			require.NoError(t, err)
			s, err := a.Start(t.Context(), rollout.Task{ID: "task", Messages: []rollout.Message{rollout.User("TASK")}}, "rehearsal")
			require.NoError(t, err)
			err = m.Abilities().Rehearse(t.Context(), s, a)
			assert.Equal(t, c.refuses, err != nil, "%v", err)
			assert.Equal(t, c.warns, strings.Contains(b.notices.String(), "failed on made-up turns"), b.notices.String())
		})
	}
}
