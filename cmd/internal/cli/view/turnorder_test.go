package view

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/rollout"
)

// askedInsideAReply is one reply in four segments. Between them, a manager asks an untrained question, asks a
// trained one without effect, and shortens the reply after another untrained one.
func askedInsideAReply(task rollout.Task) rollout.State {
	messages := []rollout.Message{rollout.User("QUESTION"), rollout.Assistant("REPLY")}
	s := rollout.NewState(task, messages[:1], nil, nil).WithMessages(messages[1])
	take := func(prompt string, id rollout.TokenID) *rollout.Turn {
		t := rollout.NewTurn(rollout.NewTokens([]rune(prompt)...), rollout.Completion{
			Tokens: []rollout.TokenID{id}, Logprobs: []float32{0}, LogprobMode: rollout.LogprobsRaw, Finish: rollout.FinishStop, Exact: true,
			Versions: []rollout.VersionSpan{{Version: "v1", End: 1}},
		})
		t.Sampling = rollout.SamplingParams{Temperature: 1, TopP: 1, MaxTokens: 1}
		t.ContextVersion = s.ContextVersion
		s = s.WithTurn(t)
		return t
	}
	segment := func(prompt string, id rollout.TokenID) {
		t := take(prompt, id)
		t.Finish, t.Covers = rollout.FinishLength, 2
		t.Transition = &rollout.Transition{Action: rollout.TokenChunk{}}
	}
	untrained := func(id rollout.TokenID) *rollout.Turn {
		t := take("?", id)
		t.Tag = rollout.TagFold
		asked := rollout.NewState(task, []rollout.Message{rollout.User("ASIDE"), rollout.Assistant("NOTES")}, nil, nil)
		t.Conversation = &rollout.Conversation{Messages: asked.Messages, Unused: string(rollout.UnusedUntrained)}
		return t
	}
	segment("Q", 'a')
	untrained('x')
	segment("Qa", 'b')
	take("?", 'y').Tag = rollout.TagFold
	segment("Qab", 'c')
	untrained('z').Accepted = true
	s = s.Rewritten(messages)
	s.Rewrites = s.Rewrites.Append(rollout.Rewrite{At: s.Len(), Effect: "dropped", Before: 4, After: 2})
	last := take("Qc", 'd')
	last.Covers, last.UnbrokenPrompt = 2, new(rollout.NewTokens([]rune("Qabc")...))
	last.Transition = &rollout.Transition{Action: rollout.Text{}, Done: true, Stop: rollout.StopAnswered, Outcome: new(1.0)}
	return s
}

func TestFoldsInsideAReplyAreShownInTheirOrder(t *testing.T) {
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1, Edit: func(_ int, tree *dataset.Tree) {
		tree.Nodes[1].State = askedInsideAReply(tree.Task)
		tree.Nodes[1].Advantages = nil
	}})}})
	run := whole(t, s, 0)
	part := run.Parts[0].whole()
	require.Equal(t, "QUESTION", part.Trees[0].Prompt)
	_, page := get(t, s, "/0123/rollout/"+string(part.Rollouts[0].ID))
	require.Equal(t, []string{
		"1 user QUESTION a logprob 0 the reply goes on",
		"2 Fold changed nothing user ASIDE x logprob 0 not trained: training is off for this reply",
		"3 b logprob 0 the reply goes on",
		"4 Fold changed nothing prompt ? y logprob 0",
		"5 1 message as before The same reply goes on in a new training sequence. what the model sees Qab c logprob 0 the reply goes on",
		"6 Fold user ASIDE z logprob 0 not trained: training is off for this reply Context dropped, from 4 to 2 tokens",
		"7 1 message as before The same reply goes on in a new training sequence. what the model sees Qc d logprob 0",
	}, shownIn(strings.ReplaceAll(page, " k5", ""), `<section class="step.*?</section>`))
	require.Contains(t, page, "1 fold (dashed)")

	rows, err := place{run.Parts[0], 0}.rows()
	require.NoError(t, err)
	var text strings.Builder
	require.NoError(t, dataset.Inspection{}.WriteText(&text, rows))
	for words, want := range map[string]int{
		"the reply goes on": 3, "begins inside a reply": 2, "fold changed nothing": 2, "asked after [1, 2) of sequence 2": 1, "asked after [3, 4) of sequence 4": 1,
	} {
		require.Equal(t, want, strings.Count(text.String(), words), "%q in\n%s", words, &text)
	}
}
