package agent

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env"
	"focus/internal/fault/blame"
	"focus/internal/turn/content"
	"focus/internal/turn/picture"
	"focus/parser"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestAWindowThatEndsWithASegmentCutsItsReply(t *testing.T) {
	model := newWriter("abcdefghijkl")
	model.window = 8
	s := playTask(t, newAgent(t, Config{Policy: model, Context: segmentsOf(4), Arrays: []string{rollout.ArrayRoutedExperts}}))
	turns := slices.Collect(s.Turns())
	require.Len(t, turns, 3, "a turn without ids gives the reply to the environment")
	assert.Equal(t, rollout.Text{Content: "abcdefgh"}, turns[2].Transition.Action)
	assert.Equal(t, rollout.StopContextFull, s.Reason())
	assert.True(t, turns[2].Exact)
	assert.Same(t, turns[1], turns[2].Earlier)

	assert.Equal(t, rollout.ParseNone, turns[0].Status)
	assert.Equal(t, rollout.TokenChunk{Tokens: scripted.Encode("abcd"), Reply: "abcd"}, turns[0].Transition.Action)
}

// promptKeeper keeps the prompt of the last reply that it has recorded.
type promptKeeper struct {
	contexts.Base
	prompt *policy.Prompt
}

func (m promptKeeper) RecordReply(s rollout.State, p policy.Prompt, reply rollout.Message, a contexts.Agent) rollout.State {
	*m.prompt = p
	return m.Base.RecordReply(s, p, reply, a)
}

func TestAManagerGetsAReplyInSegmentsWithItsFirstPrompt(t *testing.T) {
	var got policy.Prompt
	list, err := contexts.Combine(promptKeeper{prompt: &got}, segmentsOf(4))
	require.NoError(t, err)
	a := newAgent(t, Config{Policy: scripted.New(continuing("abcdef")), Context: list})
	path, err := a.Play(t.Context(), Expansion{Task: rollout.Task{Prefill: "So "}})
	require.NoError(t, err)
	assert.Equal(t, slices.Collect(path[0].State.Turns())[0].Prefix().Slice(), got.Tokens.Slice())
	assert.Equal(t, 3, got.Prefill)
	assert.Equal(t, 1, got.Covers)
}

func TestAnOpenReplyInChunksBeginsWithItsPrefill(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(continuing("abcdef")), Env: counting{}, Context: segmentsOf(4)})
	s, err := a.Start(t.Context(), rollout.Task{Prefill: "So "}, "0")
	require.NoError(t, err)
	assert.Equal(t, "So abcd", repliesRead(advance(t, a, s, 1)))
}

func TestTheFinalAnswerOfAGameIsNotCutIntoSegments(t *testing.T) {
	g := game{moves: new([]any), chunks: new(int)}
	c := Config{Policy: scripted.New(continuing("e2-e4")), Env: g, Context: segmentsOf(3), MaxSteps: 1, FinalInstruction: "Now."}
	assert.Equal(t, "e2-e4$", drawIDs(playTask(t, newAgent(t, c)).Last().Sampled()))
}

func TestStepNeverAsksForTheFinalAnswer(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(scripted.Say(add(1))), MaxSteps: 1})
	s, err := a.Step(t.Context(), startAndAdvance(t, a, 1))
	require.NoError(t, err)
	assert.Equal(t, "2", observation(s))
}

func TestTheParserKnowsTheTools(t *testing.T) {
	plain := newAgent(t, Config{Policy: scripted.New(nil)}).cfg.Parser
	s := playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say("x ")), Parser: shouting{plain}}))
	assert.Equal(t, "Xadd", repliesRead(s))
}

func TestWhereTheSearchForStopStringsEnds(t *testing.T) {
	for name, c := range map[string]struct {
		ids, want string
		finish    rollout.Finish
	}{
		"at line breaks that follow no reasoning": {"\n\nb<|im_end|>", "\n\n", rollout.FinishStop},
		"at an abort": {"ab", "ab", rollout.FinishAbort},
	} {
		a := newAgent(t, Config{Policy: scripted.New(scripted.Replay(scripted.Encode(c.ids)))})
		taken, err := a.Take(t.Context(), &Expansion{}, &Request{Prompt: policy.Prompt{Tokens: rollout.NewTokens(1)}, Stop: []string{"\n\n"}})
		require.NoError(t, err, name)
		assert.Equal(t, c.want, drawIDs(taken.Turn.Sampled()), name)
		assert.Equal(t, c.finish, taken.Turn.Finish, name)
	}
}

func TestAReplyFromTwoRequests(t *testing.T) {
	assert.False(t, content.JoinReply(rollout.Completion{}, rollout.Completion{Exact: true}).Exact, "its first part was not exact")
	ofReply := rollout.Array{Type: rollout.Uint8, Start: 5, Shape: []int{1}, Data: []byte{1}}
	assert.Zero(t, content.RestOfReply(rollout.SamplingParams{}, &rollout.Completion{Arrays: rollout.Arrays{ofReply}}).ArraysFrom, "no row of the prompt has come")
}

func TestTakeFollowsTheExpansionAndTheLimitOfTheSequence(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(scripted.Say("policy")), MaxResponseTokens: 8})
	first := rollout.NewTurn(rollout.NewTokens(1, 2), rollout.Completion{Tokens: []rollout.TokenID{3, 4, 5}})
	r := &Request{Prompt: policy.Prompt{Tokens: first.Context.Append(6)}, Before: slices.Values([]*rollout.Turn{first})}
	e := &Expansion{Replies: scripted.New(scripted.Say("logged")), Sampling: &rollout.SamplingParams{Temperature: 0.5, TopP: 1}}
	taken, err := a.Take(t.Context(), e, r)
	require.NoError(t, err)
	assert.Equal(t, "logg", taken.Message.Content, "the sequence has used 4 of its 8 ids")
	assert.Equal(t, 0.5, taken.Turn.Sampling.Temperature)

	r.Before = nil
	taken, err = a.Take(t.Context(), e, r)
	require.NoError(t, err)
	assert.Equal(t, "logged", taken.Message.Content)
}

func TestAReplyWithATokenOfPicturesKeepsItsAction(t *testing.T) {
	s := playTask(t, newAgent(t, Config{Policy: seeing{scripted.New(scripted.Say("ab~"))}}))
	assert.Equal(t, &rollout.Transition{Action: rollout.Text{Content: "ab"}}, s.Last().Transition)
}

// applying is a manager that answers each action itself.
type applying struct {
	contexts.Base
	transition *rollout.Transition
}

func (m applying) Apply(_ context.Context, s rollout.State, _ rollout.Action, _ contexts.Agent, _ contexts.Ending) (contexts.Applied, error) {
	return contexts.Applied{Rollout: s, Transition: m.transition}, nil
}

func TestWhichActionATurnKeepsForAReplay(t *testing.T) {
	said, own := rollout.Text{Content: "said"}, rollout.Text{Content: "own"}
	for name, c := range map[string]struct{ returned, want *rollout.Transition }{
		"the environment has got none": {nil, &rollout.Transition{Action: said, ByManager: true}},
		"it has got the reply":         {&rollout.Transition{}, &rollout.Transition{Action: said}},
		"it has got another":           {&rollout.Transition{Action: own}, &rollout.Transition{Action: own}},
	} {
		a := newAgent(t, Config{Policy: scripted.New(scripted.Say("said")), Context: applying{transition: c.returned}})
		assert.Equal(t, c.want, startAndAdvance(t, a, 1).Last().Transition, name)
	}
}

// scoredByWorkspace gives 1 for a session that has a workspace.
type scoredByWorkspace struct{ counting }

func (scoredByWorkspace) Abilities() env.Abilities {
	return env.Abilities{Score: func(_ context.Context, at env.Session) (*float64, error) {
		if at.Workspace == nil {
			return new(0.0), nil
		}
		return new(1.0), nil
	}}
}

type namedSession string

func (n namedSession) SessionName() string { return string(n) }

func TestARolloutWithoutAnAnswerIsScoredInItsSession(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(nil), Env: scoredByWorkspace{}, MaxSteps: 1, FinalAnswer: new(false)})
	s := rollout.NewState(rollout.Task{}, nil, namedSession("box"), anyStore{}).WithTurn(&rollout.Turn{Tag: rollout.TagTask})
	assert.Equal(t, &rollout.Transition{Done: true, Outcome: new(1.0), Session: "box"}, advance(t, a, s, 1).Settled)
}

// serverCount is the template of a server that counts tokens in its own way.
type serverCount struct {
	policy.Template
	spent bool
}

func (c serverCount) SpentLimit([]rollout.TokenID) bool { return c.spent }

func TestTheServersCountSaysWhichLimitHasCutAReply(t *testing.T) {
	for spent, want := range map[bool]rollout.StopReason{true: rollout.StopMaxTokens, false: rollout.StopContextFull} {
		a := &Agent{can: policy.Abilities{Template: serverCount{spent: spent}}}
		assert.Equal(t, want, a.LimitOf(&rollout.Turn{Sampling: rollout.SamplingParams{MaxTokens: 9}}))
	}
}

func TestTheToolsOfAManagerAreNotInTheTextForTheEnvironment(t *testing.T) {
	tools, err := contexts.NewContextTools()
	require.NoError(t, err)
	reader := newTextReader(t, env.TextPromptAndReply)
	startAndAdvance(t, newAgent(t, Config{Policy: scripted.New(scripted.Say("x")), Env: reader, Context: tools}), 1)
	assert.Equal(t, []string{"<|im_start|>user\nGo.<|im_end|>\n<|im_start|>assistant\nx<|im_end|>"}, reader.got)
}

// callsOnly is a parser that reads a reply in words as one without calls.
type callsOnly struct{ parser.Parser }

func (p callsOnly) Parse(r parser.Reply) parser.Parsed {
	parsed := p.Parser.Parse(r)
	parsed.Action = rollout.Calls{Content: parsed.Message.Content}
	return parsed
}

func TestAReplyWithoutCallsHasTheTextForTheEnvironment(t *testing.T) {
	c := Config{Policy: scripted.New(scripted.Say("<think>a</think>b")), Env: newTextReader(t, env.TextReply), Parser: callsOnly{parser.Text()}}
	got := startAndAdvance(t, newAgent(t, c), 1).Last().Transition.Action
	assert.Equal(t, rollout.Text{Content: "b", Chosen: new("<think>a</think>b")}, got)
}

func TestAPromptMayHaveAsManyPicturesAsTheLimit(t *testing.T) {
	var prompt rollout.Tokens
	for range picture.MaxInRollout + 1 {
		require.NoError(t, checkPictureCount(prompt))
		prompt = prompt.AppendPicture(rollout.Picture{}, []rollout.TokenID{1}, []rollout.TokenID{1})
	}
	assert.Equal(t, "too_many_pictures", causeOf(checkPictureCount(prompt)))
}

// A group that was written without its long replies would be biased, so a timeout leaves it for a resume.
func TestOnlyTheTimeoutOfARequestIsAnOutage(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(nil)})
	assert.Equal(t, blame.Outage, blame.Of(a.asTimeout(t.Context(), context.DeadlineExceeded)))
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	assert.Equal(t, context.DeadlineExceeded, a.asTimeout(stopped, context.DeadlineExceeded))
}

// fixedReply answers each request alike.
type fixedReply rollout.Completion

func (c fixedReply) Generate(context.Context, policy.Prompt, rollout.SamplingParams) (rollout.Completion, error) {
	return rollout.Completion(c), nil
}

func TestAReplyWithStopStringsCanBeEmptyOrEndWithTheIDZero(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(nil)})
	for _, c := range []fixedReply{{Finish: rollout.FinishLength, Matched: -1}, {Tokens: []rollout.TokenID{'a', 0}, Finish: rollout.FinishStop}} {
		taken, err := a.Take(t.Context(), &Expansion{Replies: c}, &Request{Prompt: policy.Prompt{Tokens: rollout.NewTokens(1)}, Stop: []string{";"}})
		require.NoError(t, err)
		assert.Equal(t, drawIDs(c.Tokens), drawIDs(taken.Turn.Sampled()))
		assert.Equal(t, c.Finish, taken.Turn.Finish)
	}
}

func TestTheDefaultLimitOfAReplyInSegments(t *testing.T) {
	for name, c := range map[string]struct {
		env     env.Env
		manager contexts.Manager
		want    int
	}{
		"continued": {counting{tools: true}, contexts.AppendOnly{Continuation: true}, DefaultMaxSteps * usualReplyTokens},
		"in a game": {game{}, segmentsOf(100), DefaultMaxSteps * 100},
	} {
		assert.Equal(t, c.want, newAgent(t, Config{Policy: scripted.NewWindow(nil, 8192), Env: c.env, Context: c.manager}).MaxReplyTokens(), name)
	}
}

func TestTheLastChunkChangesNoMessageOfAManager(t *testing.T) {
	final := rollout.TokenChunk{Reply: "parsed", Final: true}
	own, sampled := rollout.State{}.WithMessages(rollout.Assistant("own")), rollout.State{}.WithMessages(rollout.Message{Sampled: []rollout.TokenID{1}})
	parseLastMessage(&own, final)
	parseLastMessage(&sampled, final)
	assert.Equal(t, "own", own.Messages.At(0).Content)
	assert.Equal(t, "parsed", sampled.Messages.At(0).Content)
}

func TestAManagerMayKeepOnlyTheResultsOfItsTools(t *testing.T) {
	results := []rollout.Message{rollout.ToolResult(rollout.ToolCall{}, "done")}
	assert.Equal(t, results, answerOfManager(new(rollout.State{}.Rewritten(results)), &rollout.Turn{}))
}

func TestAPolicyThatSendsPicturesItselfIsNotRefused(t *testing.T) {
	a := newAgent(t, Config{Policy: lacking{textPolicy{scripted.New(scripted.Say("x"))}, func(can *policy.Abilities) {
		can.CheckPictures = func(context.Context) error { return nil }
	}}})
	_, err := a.Run(t.Context(), rollout.NewState(rollout.Task{}, shows("a"), 0, nil))
	assert.NoError(t, err)
}
