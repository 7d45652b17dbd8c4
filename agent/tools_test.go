package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env"
	"focus/internal/turn/content"
	"focus/policy/scripted"
	"focus/rollout"
)

// growing is a diary that offers another second tool after every second word. It declares no tools.
type growing struct {
	*env.ToolEnv[int]
	// shift is added to the number in the name of that tool.
	shift *atomic.Int64
}

func extraTool(words int) string { return fmt.Sprint("extra_", words/2) }

func newGrowing(t *testing.T, roundCalls int) growing {
	t.Helper()
	shift := new(atomic.Int64)
	write := func(_ context.Context, c env.Call[int], _ struct{ Word string }) (env.Effect[int], error) {
		return env.Effect[int]{State: c.State + 1, Result: "The diary now has one more word, and that is all there is to say."}, nil
	}
	named := func(name string) env.Tool[int] {
		return env.WriteTool(rollout.ToolSchema{Name: name, Parameters: []byte(`{"type": "object"}`)}, write)
	}
	e, err := env.NewToolEnv(env.ToolConfig[int]{
		Offer: func(words int) []env.Tool[int] {
			return []env.Tool[int]{named("note"), named(extraTool(words + words*int(shift.Load())))}
		},
		Limits:     env.Limits{RoundCalls: roundCalls},
		AnswerEnds: true, Answer: func(words int, _ string) float64 { return float64(words) },
		Open: func(context.Context, rollout.Task) (int, []rollout.Message, error) {
			return 0, []rollout.Message{rollout.User("keep a diary")}, nil
		},
	})
	require.NoError(t, err)
	return growing{e, shift}
}

func (growing) Abilities() env.Abilities {
	// This hash reads no tools, so the agent must compare them itself.
	hash := func(t *rollout.Transition) string {
		return env.HashObservations(&rollout.Transition{Observations: t.Observations})
	}
	return env.Abilities{ObservationHash: hash, PlayOnce: true}
}

// declared says beforehand that it has tools.
type declared struct{ growing }

func (e declared) Abilities() env.Abilities {
	can := e.growing.Abilities()
	can.ToolsVary = true
	return can
}

// With each manager, a prompt shows the tools of its turn and no earlier ones. A replay and the log agree.
func TestEachPromptShowsTheToolsOfItsTurn(t *testing.T) {
	cases := diaryCases(t)
	cases["no manager"] = diaryCase{}
	cases["continuation"] = diaryCase{manager: contexts.AppendOnly{Continuation: true}}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			e := declared{newGrowing(t, c.roundCalls)}
			a := newAgent(t, Config{Env: e, Context: c.manager, MaxSteps: 20, Policy: scripted.New(diarist(c.texts()...))})
			s := startAndAdvance(t, a, 0)
			var last rollout.State
			for ; !s.Done(); s = advance(t, a, s, 1) {
				_, err := a.Branch(t.Context(), s, "b")
				require.NoError(t, err)
				last = s
			}
			require.Equal(t, 5.0, reward(t, s))
			require.Equal(t, 2, s.ToolChanges)
			require.Equal(t, s.Rewrites.Len()+2, s.ContextVersion)

			words := 0
			for turn := range s.Turns() {
				prompt, _ := a.can.Decode(turn.Prefix().Slice())
				tools := turn.Tools
				if turn.Tag == rollout.TagTask {
					require.Equal(t, "note, "+extraTool(words), content.ToolNames(tools[:2]))
					words += turn.Transition.ToolCalls * strings.Count(fmt.Sprint(turn.Transition.Observations), "one more word")
				} else {
					tools = turn.Fold.Tools
				}
				for _, extra := range []string{"extra_0", "extra_1", "extra_2"} {
					isOffered := slices.ContainsFunc(tools, func(tool rollout.ToolSchema) bool { return tool.Name == extra })
					require.Equal(t, isOffered, strings.Contains(prompt, extra), "%s after %d words in:\n%s", extra, words, prompt)
				}
			}

			dir := t.TempDir()
			replayWithLog(t, a, last, dir)
			require.IsType(t, env.Episode[struct{}]{}, replayWithLog(t, a, last, dir).Env, "the log has answered")
		})
	}
}

func TestCallsAreReadAlthoughNoToolsWereDeclared(t *testing.T) {
	replies := []string{callOf("extra_1", "{}"), note("a"), callOf("extra_0", "{}") + "\n" + callOf("extra_0", "{}"), "done"}
	a := newAgent(t, Config{Env: newGrowing(t, 0), Policy: scripted.New(diarist(replies...))})
	s := startAndAdvance(t, a, 4)
	require.Equal(t, 2.0, reward(t, s))
	var results []string
	for _, m := range s.Episode().Completion() {
		if strings.HasPrefix(m.Content, "error") {
			results = append(results, m.Content)
		}
	}
	want := []string{`error: no tool "extra_1", only note, extra_0`, `error: no tool "extra_0", only note, extra_1`}
	require.Equal(t, want, results, "a tool that is not offered yet, and one that the call before has taken away")
}

func TestAReplayNoticesOtherTools(t *testing.T) {
	e := newGrowing(t, 0)
	a := newAgent(t, Config{Env: e, Policy: scripted.New(diarist(diaryCase{}.texts()...))})
	s := startAndAdvance(t, a, 3)
	e.shift.Store(1)
	_, err := a.Branch(t.Context(), s, "b")
	require.ErrorContains(t, err, `gave "the tools [note, extra_1]" instead of "no change of tools"`)
}
