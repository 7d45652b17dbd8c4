package view

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/rollout"
)

// managedRollout has a call in two segments, a masked result, a fold in place and an answer.
func managedRollout(task rollout.Task) rollout.State {
	question := rollout.User("QUESTION")
	s := rollout.NewState(task, []rollout.Message{question}, nil, nil)
	// Each turn samples 10 ids. Its prompt has the version as ids, so each version is one row.
	take := func(prompt int) *rollout.Turn {
		ids := make([]rollout.TokenID, prompt+10)
		for i := range ids {
			ids[i] = rollout.TokenID('a' + s.ContextVersion)
		}
		t := rollout.NewTurn(rollout.NewTokens(ids[:prompt]...), rollout.Completion{
			Tokens: ids[prompt:], Logprobs: make([]float32, 10), LogprobMode: rollout.LogprobsRaw, Finish: rollout.FinishStop, Exact: true,
			Versions: []rollout.VersionSpan{{Version: "v1", End: 10}},
		})
		t.Sampling = rollout.SamplingParams{Temperature: 1, TopP: 1, MaxTokens: 10}
		t.Covers, t.ContextVersion = s.Messages.Len(), s.ContextVersion
		s = s.WithTurn(t)
		return t
	}
	rewrite := func(r rollout.Rewrite, messages ...rollout.Message) {
		r.At = s.Len()
		s = s.Rewritten(messages)
		s.Rewrites = s.Rewrites.Append(r)
	}
	call := rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{{Name: "CALL", Arguments: json.RawMessage("{}")}}}
	s = s.WithMessages(call)
	take(10).Finish = rollout.FinishLength
	take(20)
	s = s.WithMessages(rollout.User("RESULT"), rollout.Assistant("SECOND"))
	take(70)
	rewrite(rollout.Rewrite{Effect: "masked", Before: 100, After: 40},
		question, call, rollout.User("PLACEHOLDER"), rollout.Assistant("SECOND"), rollout.User("UNREAD"), rollout.Assistant("THIRD"))
	take(40)
	notes := take(80)
	notes.Tag, notes.Covers = rollout.TagFold, 0
	notes.InPlace, notes.Accepted = true, true
	notes.Replaced = rollout.Span{Start: 4, End: 6}
	notes.Fold = &rollout.FoldConversation{}
	for _, m := range append(s.Messages.AppendTo(nil), rollout.User("REQUEST"), rollout.Assistant("NOTES")) {
		notes.Fold.Contents = append(notes.Fold.Contents, []string{m.Content})
		m.Content = ""
		notes.Fold.Messages = append(notes.Fold.Messages, m)
	}
	rewrite(rollout.Rewrite{Effect: "summarised", Before: 75, After: 25, Notes: true}, question, rollout.Assistant("ANSWER"))
	take(25).Transition = &rollout.Transition{Action: rollout.Text{}, Done: true, Stop: rollout.StopAnswered, Outcome: new(1.0)}
	return s
}

func TestARolloutShowsSegmentsMasksAndAFoldInPlace(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1, Edit: func(_ int, tree *dataset.Tree) {
		tree.Nodes[1].State = managedRollout(tree.Task)
		tree.Nodes[1].Advantages = nil
	}})
	s, err := New(Config{Runs: []string{dir}})
	require.NoError(t, err)
	t.Cleanup(s.Close)
	part := whole(t, s, 0).Parts[0].whole()
	require.Equal(t, "QUESTION", part.Trees[0].Prompt)
	_, page := get(t, s, "/0123/rollout/"+string(part.Rollouts[0].ID)+"?q=is:fold")
	rest := page
	for _, want := range []string{
		// The plot has turns 1 to 6 on a width of 300, and 100 to 0 tokens on a height of 64.
		`"folded" d="M150.0`, `"folded" d="M240.0`,
		"0.0,51.2 60.0,44.8 120.0,12.8 150.0,0.0 150.0,38.4 180.0,32.0 240.0,16.0 240.0,48.0 300.0,41.6",
		`id="t1"`, "QUESTION", "the reply goes on", `id="t2"`, "CALL", "RESULT",
		`found" id="t3"`, "SECOND", "masked, from 100 to 40 tokens",
		`id="t4"`, "2 messages as before", "PLACEHOLDER", "1 message as before", "UNREAD", "THIRD", "REQUEST",
		`found" id="t5"`, "Fold in place", "UNREAD\nTHIRD", "NOTES", "summarised, from 75 to 25 tokens", `id="t6"`, "ANSWER",
	} {
		require.Contains(t, rest, want)
		_, rest, _ = strings.Cut(rest, want)
	}
	require.NotContains(t, page, "truncated at")
}
