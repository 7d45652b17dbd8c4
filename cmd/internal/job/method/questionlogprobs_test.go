package method

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env/python"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestAReplyHasTheLogprobsOfItsSampledTokens(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	source := delegating(`return " ".join(f"{p:.4f}" for p in (await ask("hi", begin="So ")).logprobs)`)
	end := counting{plan: "sub:x"}.play(t, b.load(t, source))
	want := fmt.Sprintf("%.4f %.4f %.4f", scripted.Logprob('h'), scripted.Logprob('i'), scripted.Logprob(scripted.IMEnd))
	assert.Equal(t, want, end.Messages.At(2).Content)
}

func TestALoggedDecisionIsFoundOnlyForItsLogprobs(t *testing.T) {
	digestWith := func(logprobs ...byte) string {
		var d dialogue
		require.NoError(t, d.answer([]any{answer{Text: "yes", Logprobs: logprobs}}))
		return d.after
	}
	assert.NotEqual(t, digestWith(1, 2, 3, 4), digestWith(4, 3, 2, 1))

	ofRelease := digestOf([]byte(`[{"text":"yes","reasoning":"","truncated":false}]`))
	for _, after := range []string{ofRelease, digestWith(1, 2, 3, 4)} {
		d := dialogue{steps: []step{{}}, logged: []step{{}, {After: after, Result: json.RawMessage("7")}}}
		require.NoError(t, d.answer([]any{answer{Text: "yes", Stop: rollout.StopAnswered, Logprobs: []byte{1, 2, 3, 4}}}))
		s, err := d.next(t.Context())
		require.NoError(t, err)
		assert.Equal(t, "7", string(s.Result))
	}
}

func TestAToolInGoGivesTheTurnsOfItsTwinInPython(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	inPython := b.load(t, delegating(`await ask("hi", begin="So ", stop="h", train=False)`+"\n"+`return await ask("add:a add:b", tools=True)`))
	run := func(ctx context.Context, call contexts.OperationCall) (contexts.Operated, error) {
		c := call.Compaction()
		_, err := c.AskOne(ctx, contexts.Question{Messages: []rollout.Message{rollout.User("[hi]")}, Begin: "So ", Stop: []string{"h"}, Untrained: true})
		require.NoError(t, err)
		q := contexts.Question{Messages: []rollout.Message{rollout.User("[add:a add:b]")}, Acts: true}
		var turns []*rollout.Turn
		for {
			turns, err = c.Ask(ctx, turns, q)
			require.NoError(t, err)
			last := turns[len(turns)-1]
			if last.Reply.ToolCalls == nil {
				return contexts.Operated{Rollout: call.Rollout, Result: last.Reply.Content}, nil
			}
			answers, err := c.Act(ctx, last)
			require.NoError(t, err)
			q.Messages = slices.Concat(q.Messages, []rollout.Message{*last.Reply}, answers)
		}
	}
	inGo, err := contexts.NewContextTools(contexts.Operation{Schema: inPython.Abilities().Schemas[0], Run: run})
	require.NoError(t, err)
	describe := func(m contexts.Manager) (turns []string) {
		end := counting{plan: "sub:x add:c"}.play(t, m)
		for turn := range end.Turns() {
			turns = append(turns, fmt.Sprint(turn.Context.Slice(), turn.PrefixLen, turn.Sampling.Seed, turn.Kind(), turn.Unused(), turn.Reply.ToolCalls))
		}
		reward, _ := end.Reward()
		assert.Equal(t, 3.0, reward)
		return turns
	}
	assert.Equal(t, describe(inPython), describe(inGo))
}
