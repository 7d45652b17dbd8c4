package agent

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env"
	"focus/parser"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// contentsOf returns the text that each turn has recorded.
func contentsOf(s rollout.State) (texts []string) {
	for turn := range s.Turns() {
		texts = append(texts, turn.Reply.Content)
	}
	return texts
}

// A player has its own loop, so nobody would continue a segment.
func TestTakeGivesNoSegment(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(scripted.Say("abcdef")), Context: segmentsOf(2)})
	taken, err := a.Take(t.Context(), &Expansion{}, &Request{Prompt: policy.Prompt{Tokens: rollout.NewTokens(1)}, MaxTokens: 4})
	require.NoError(t, err)
	require.Equal(t, "abcd", taken.Message.Content)
	require.NotEqual(t, rollout.ActionTokenChunk, taken.Action.Kind())
}

func TestTheParserReadsEachChunkOfAGame(t *testing.T) {
	loud := parser.Auto(func(p parser.Parser) (parser.Parser, error) { return shouting{p}, nil })
	e := game{moves: new([]any), chunks: new(int)}
	s := playTask(t, newAgent(t, Config{Policy: scripted.New(continuing("abcde")), Env: e, Context: segmentsOf(2), Parser: loud, MaxSteps: 1, MaxTokens: 9}))
	require.Equal(t, []string{"AB", "CD"}, contentsOf(s)[:2])
}

// The chunks of a move cost no step, so the request for a final answer does not cut that reply off.
func TestTheLastMoveOfAGameIsParsedOnlyAtItsEnd(t *testing.T) {
	e := game{moves: new([]any), chunks: new(int)}
	s := playTask(t, newAgent(t, Config{
		Policy: scripted.New(continuing("<think>hm</think>e4")), Env: e, Context: segmentsOf(9), MaxSteps: 1, FinalAnswer: new(true),
	}))
	require.Equal(t, []string{"<think>hm", "</think>e", "e4"}, contentsOf(s)[:3])
}

func TestANamedParserOfChunksGivesTheWholeReplyAtItsEnd(t *testing.T) {
	s := playTask(t, newAgent(t, Config{
		Policy: scripted.New(continuing("abcde")), Env: counting{}, MaxTokens: 2,
		Context: contexts.AppendOnly{Continuation: true}, Parser: parser.TokenChunk(),
	}))
	require.Equal(t, rollout.TokenChunk{Tokens: []rollout.TokenID{'e', scripted.IMEnd}, Reply: "abcde", Final: true}, s.Last().Transition.Action)
}

// resuming is a user's manager that continues each turn with its ids, and declares no segments.
type resuming struct{ contexts.Base }

func (m resuming) Prepare(s rollout.State, a contexts.Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	if last := s.Last(); last != nil {
		return policy.Prompt{Tokens: last.Context, Covers: last.Covers, Exact: true}, nil
	}
	p, err := m.Base.Prepare(s, a, tools)
	p.Exact = true
	return p, err
}

// silent answers no action, and never ends an episode itself.
type silent struct{ counting }

func (silent) Step(_ context.Context, at env.Session, _ rollout.Action) (env.Session, *rollout.Transition, error) {
	return at, &rollout.Transition{}, nil
}

func TestAParserOfWholeRepliesSeesTheEarlierChunks(t *testing.T) {
	w := newWriter("<think>a long way to go</think>4")
	s := playTask(t, newAgent(t, Config{Policy: w, Env: silent{}, Context: resuming{}, MaxTokens: 10, MaxSteps: 2, FinalAnswer: new(false)}))
	require.Equal(t, []string{"<think>a l", "ong way to"}, sampledTexts(s))
	require.Equal(t, []string{"", ""}, contentsOf(s), "both lie in the reasoning")
	require.Nil(t, slices.Collect(s.Turns())[0].Reply.Earlier, "an exact first prompt continues no turn")
}

func TestAnUnfinishedReplyIsParsedWithTheTools(t *testing.T) {
	fails := deciding{decide: func(context.Context, *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{}, &contexts.IncompleteError{Reasons: []string{"no notes"}}
	}}
	hermes, _, err := parser.Choose(nil, scripted.New(nil).Abilities().Template, true)
	require.NoError(t, err)
	c := Config{Policy: scripted.New(continuing("abcdef")), Env: counting{tools: true}, Parser: shouting{hermes}, MaxFoldFailures: 1}
	s := playDeciding(t, c, rollout.Task{ID: "t"}, segmentsOf(2), fails)
	require.Equal(t, rollout.StopFoldFailed, s.Reason())
	require.Equal(t, rollout.TokenChunk{Reply: "ABadd", Final: true}, s.Settled.Action)
}

func TestAChunkIsNotSettledAfterARewrite(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(continuing("abcdef")), Env: counting{}, Context: segmentsOf(2), MaxSteps: 1})
	s, err := a.Step(t.Context(), startAndAdvance(t, a, 0))
	require.NoError(t, err)
	settled := func(s rollout.State) rollout.Action {
		s, err := a.Run(t.Context(), s)
		require.NoError(t, err)
		require.Equal(t, rollout.StopMaxSteps, s.Reason())
		return s.Settled.Action
	}
	require.Equal(t, rollout.TokenChunk{Reply: "ab", Final: true}, settled(s))
	require.Nil(t, settled(s.Rewritten(s.Seed)), "the conversation no longer has the reply")
}

// replying answers each action with a message, also a segment whose reply is not finished.
type replying struct{ counting }

func (replying) Step(_ context.Context, at env.Session, _ rollout.Action) (env.Session, *rollout.Transition, error) {
	return at, &rollout.Transition{Observations: []rollout.Message{rollout.User("Go on.")}}, nil
}

func TestUnfinishedReasoningIsNoAnswerWhateverTheEnvironmentSays(t *testing.T) {
	for name, e := range map[string]env.Env{"nothing": silent{}, "a message": replying{}} {
		c := Config{Policy: scripted.New(continuing("<think>it is 3</think>4")), Env: e, Context: segmentsOf(14), MaxSteps: 1}
		s := playTask(t, newAgent(t, c))
		reply := s.Episode().Replies[0]
		require.Equal(t, []string{"it is 3", ""}, []string{reply.Reasoning, reply.Content}, name)
	}
}
