package method

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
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

func TestARehearsalMakesUpTurnsOnlyWhereARolloutCanHaveThem(t *testing.T) {
	const notesTurns = "\ntrigger = Turns(9)\ndef compact(c):\n    note(c.turn)"
	const withTool = "\nclass Notes:\n    trigger = Turns(9)\n    def compact(self, c):\n        note(c.turn)\n" +
		"    def pin(self, c: Compaction):\n        'Pins.'"
	for name, c := range map[string]struct {
		env          env.Env
		source, want string
	}{
		"one reply":             {reply.Env{}, notesTurns, "0"},
		"a tool of the manager": {reply.Env{}, withTool, "4"},
		"moves":                 {withAbilities{can: env.Abilities{Unscored: true, Moves: true}}, notesTurns, "4"},
		"an unknown game":       {withAbilities{}, notesTurns, "4"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newManagerBench(t, python.Config{})
			m := b.load(t, c.source)
			a, err := agent.New(agent.Config{Policy: scripted.NewWindow(nil, scripted.DefaultWindow), Env: c.env, Context: m})
			require.NoError(t, err)
			s, err := a.Start(t.Context(), rollout.Task{ID: "task", Messages: []rollout.Message{rollout.User("TASK")}}, "rehearsal")
			require.NoError(t, err)
			require.NoError(t, m.(contexts.Rehearser).Rehearse(t.Context(), s, a))
			assert.Equal(t, c.want, b.noted(t), "the turn of the one call that the trigger does not stop")
		})
	}
}
