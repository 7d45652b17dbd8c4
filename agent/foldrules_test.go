package agent

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env"
	"focus/env/envtest"
	"focus/internal/turn/content"
	"focus/parser"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

var callOfSub = strings.Replace(add(0), "add", "sub", 1)

// playWithTool plays with a context tool `sub` that asks one question, and then may drop all other messages.
func playWithTool(t *testing.T, c Config, rewrites bool, replies ...string) rollout.State {
	sub := contexts.Operation{Schema: rollout.ToolSchema{Name: "sub"}, Run: func(ctx context.Context, call contexts.OperationCall) (contexts.Operated, error) {
		turn, err := call.Compaction().AskOne(ctx, say("anything"))
		require.NoError(t, err)
		s := call.Rollout
		if rewrites {
			s = s.Rewritten([]rollout.Message{rollout.User(turn.Reply.Content), *lastMessage(&s)})
		}
		return contexts.Operated{Rollout: s, Result: "ok"}, nil
	}}
	m, err := contexts.NewContextTools(sub)
	require.NoError(t, err)
	c.Policy = scripted.New(scripted.Say(replies...))
	c.Context = m
	return playTask(t, newAgent(t, c))
}

func TestTheQuestionOfAToolSharesTheStepOfItsCall(t *testing.T) {
	s := playWithTool(t, Config{MaxSteps: 3, FinalAnswer: new(false)}, false, callOfSub, "an answer", add(1))
	assert.Equal(t, 2.0, reward(t, s), "two of the three steps are left for the task")
	assert.Equal(t, 3, s.Steps())
	assert.Empty(t, s.Episode().Replies[0].Notes)
}

func TestTheAnswerWithWhichAToolRewritesTheContextIsItsNotes(t *testing.T) {
	s := playWithTool(t, Config{}, true, callOfSub, "what I know so far", "done")
	assert.Equal(t, []string{"what I know so far"}, s.Episode().Replies[0].Notes)
}

func TestTheQuestionOfAToolLeavesHalfOfTheLastTokens(t *testing.T) {
	call := len(scripted.Encode(callOfSub)) + 1
	s := playWithTool(t, Config{MaxRolloutTokens: call + 8}, false, callOfSub, "a long answer")
	assert.Equal(t, "a lo", drawIDs(slices.Collect(s.Turns())[1].Sampled()))
}

func TestAFoldKeepsWhatItsSubAgentDid(t *testing.T) {
	s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{Messages: c.Seed, State: c.State}, delegate(ctx, c, add(10))
	})
	assert.Equal(t, 11.0, reward(t, s))
}

func TestARolloutThatASubAgentEndsIsTruncatedAfterACutReply(t *testing.T) {
	s := playOnce(t, Config{MaxTokens: 20}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{}, delegate(ctx, c, "done")
	})
	assert.Equal(t, 2, s.Len())
	assert.True(t, s.Truncated)
}

// deafAtTheEnd does not read the final answer.
type deafAtTheEnd struct{ counting }

func (e deafAtTheEnd) Abilities() env.Abilities {
	can := e.counting.Abilities()
	can.IgnoresFinalAnswer = true
	return can
}

func TestNoSubAgentActsAfterTheLastStep(t *testing.T) {
	m := once{contexts.Base{Trigger: eachTurn{}}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{Unchanged: true}, delegate(ctx, c, add(10))
	}}
	for steps, want := range map[int]float64{1: 1, 2: 11} {
		c := Config{Policy: scripted.New(echoing), Env: deafAtTheEnd{counting{tools: true}}, Context: contexts.WithoutStep(m), MaxSteps: steps}
		assert.Equal(t, want, reward(t, playTask(t, newAgent(t, c))), "%d steps", steps)
	}
}

func TestNotesAreTheReplyThatTheContextGoesOnWith(t *testing.T) {
	const notes = "what I know so far"
	for name, res := range map[string]contexts.Result{
		"in a message":    {Messages: []rollout.Message{rollout.User(notes)}},
		"in written text": {Messages: []rollout.Message{rollout.User("Go on.")}, Writes: []contexts.Write{{Text: notes}}},
	} {
		s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
			_, err := c.AskOne(ctx, say(notes))
			require.NoError(t, err)
			_, err = c.AskOne(ctx, say("a verdict on them"))
			return res, err
		})
		assert.Equal(t, []string{notes}, s.Episode().Replies[0].Notes, name)
	}
}

func TestWhichQuestionsStandBesideTheRowOfTheTask(t *testing.T) {
	for name, c := range map[string]struct {
		unchanged, untrained, beside bool
		unused                       string
	}{
		"the row goes on": {unchanged: true, beside: true},
		"a new row":       {},
		"untrained":       {unchanged: true, untrained: true, unused: "untrained"},
	} {
		s := playOnce(t, Config{}, func(ctx context.Context, in *contexts.Compaction) (contexts.Result, error) {
			q := say("a")
			q.Untrained = c.untrained
			_, err := in.AskOne(ctx, q)
			return contexts.Result{Unchanged: c.unchanged, Messages: in.Seed}, err
		})
		question := slices.Collect(s.Turns())[1]
		assert.Equal(t, c.beside, question.IsSideQuestion(), name)
		assert.Equal(t, c.unused, question.Unused(), name)
	}
}

func TestAnUntrainedQuestionHasTheRoomOfItsOwnSequence(t *testing.T) {
	s := playOnce(t, Config{MaxResponseTokens: 200}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		_, err := c.AskOne(ctx, contexts.Question{Messages: append(c.Messages, rollout.User("Say a")), Untrained: true})
		return contexts.Result{Unchanged: true}, err
	})
	assert.Equal(t, 200, slices.Collect(s.Turns())[1].Sampling.MaxTokens)
}

func TestAFailedFoldNamesTheMessagesThatItWasFor(t *testing.T) {
	s := playOnce(t, Config{MaxFoldFailures: 1}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		_, err := c.AskOne(ctx, say("a"))
		require.NoError(t, err)
		return contexts.Result{}, &contexts.IncompleteError{}
	})
	assert.Equal(t, rollout.Span{End: 3}, s.Last().Replaced, "the task, the call and its result")
}

func TestAHugeObservationIsFoldedAndEndsNoRollout(t *testing.T) {
	m := once{contexts.Base{Trigger: eachTurn{}}, func(_ context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{Messages: c.Seed}, nil
	}}
	a := newAgent(t, Config{Policy: scripted.NewWindow(echoing, 1000), Context: m})
	s, err := a.Run(t.Context(), startAndAdvance(t, a, 1).WithMessages(rollout.User(strings.Repeat("x ", 1<<19))))
	require.NoError(t, err)
	assert.Equal(t, rollout.StopAnswered, s.Reason())
}

// shouting is a parser that writes in capitals, and then names the tools that it was told of.
type shouting struct{ parser.Parser }

func (p shouting) Parse(r parser.Reply) parser.Parsed {
	parsed := p.Parser.Parse(r)
	parsed.Message.Content = strings.ToUpper(parsed.Message.Content) + content.ToolNames(r.Tools)
	return parsed
}

func playDerived(t *testing.T, c Config, d contexts.Derivation) *rollout.Turn {
	r, err := newAgent(t, c).Derive(counting{}, d)
	require.NoError(t, err)
	s, err := r.Run(t.Context(), rollout.NewState(rollout.Task{Prefill: "So "}, []rollout.Message{rollout.User("?")}, 0, nil))
	require.NoError(t, err)
	assert.Equal(t, c.GenerateTimeout, r.(*Agent).cfg.GenerateTimeout)
	return s.Last()
}

func TestAFoldIsSampledAsTheTaskIsButWithoutItsPrefill(t *testing.T) {
	turn := playDerived(t, Config{
		Policy: newWriter("notes"), Env: counting{}, Parser: shouting{parser.Text()}, GenerateTimeout: time.Hour,
		Sampling: rollout.SamplingParams{Temperature: 0.5, TopP: 1}, Arrays: []string{rollout.ArrayRoutedExperts},
	}, contexts.Derivation{})
	assert.Equal(t, "NOTES", turn.Reply.Content)
	assert.Equal(t, 0.5, turn.Sampling.Temperature)
	assert.Len(t, turn.Arrays, 1)
}

func TestTheBeginningAndTheEndOfAQuestion(t *testing.T) {
	stop := []string{";"}
	for name, c := range map[string]struct {
		question  contexts.Question
		begun, id string
	}{
		"it stops after the reasoning":     {contexts.Question{Stop: stop}, "", "a;</think>b;"},
		"it continues the reasoning":       {contexts.Question{Stop: stop, Begin: "Hm "}, "Hm ", "a;"},
		"its beginning ends the reasoning": {contexts.Question{Stop: stop, Begin: "1.", BeginsAnswer: true}, "\n</think>\n\n1.", "a;"},
	} {
		turn := playDerived(t, Config{Policy: withTemplate(t, chatml("<think>\n"), "a;</think>b;c"), Env: counting{}}, contexts.Derivation{Question: &c.question})
		_, begun, _ := strings.Cut(drawIDs(turn.Prefix().Slice()), "<think>\n")
		assert.Equal(t, c.begun, begun, name)
		assert.Equal(t, c.id, drawIDs(turn.Sampled()), name)
	}
}

func TestTheQuotesOfAFoldAddUpToItsText(t *testing.T) {
	first, second := strings.Repeat("a", minQuoteBytes), strings.Repeat("b", minQuoteBytes)
	quoted := rollout.List[rollout.Message]{}.Append(rollout.User(first), rollout.User(strings.Repeat("c", minQuoteBytes)), rollout.User(second))
	assert.Equal(t, []string{"<", first, "|", second, ">"}, splitAtQuotes("<"+first+"|"+second+">", quoted))
}

func TestOnlyAnEditedReplyLosesItsIDs(t *testing.T) {
	sampled := func(text, ids string) rollout.Message {
		m := rollout.Assistant(text)
		m.Sampled = scripted.Encode(ids)
		return m
	}
	// The log has one reply, and only the conversation has the other.
	s := rollout.State{}.WithTurn(&rollout.Turn{Reply: new(sampled("logged", "ab"))}).WithMessages(sampled("shown", "cd"))
	for name, c := range map[string]struct {
		message rollout.Message
		want    string
	}{
		"as it was logged":    {sampled("logged", "ab"), "ab"},
		"as it was shown":     {sampled("shown", "cd"), "cd"},
		"a logged one edited": {sampled("edited", "ab"), ""},
		"a shown one edited":  {sampled("edited", "cd"), ""},
		"ids of the manager":  {sampled("own", "ef"), "ef"},
	} {
		assert.Equal(t, c.want, drawIDs(withoutEditedIDs([]rollout.Message{c.message}, &s, 0)[0].Sampled), name)
	}
}

// anyStore is a workspace in which a fold can store texts.
type anyStore struct{ env.Store }

func TestWhichFoldsAReplayCannotRepeat(t *testing.T) {
	a := notes(t, &envtest.Replayed{})
	for name, c := range map[string]struct {
		state     []int
		workspace rollout.Workspace
		calls     int
		want      bool
	}{
		"an equal state":         {state: []int{1}},
		"another state":          {state: []int{2}, want: true},
		"a call to the store":    {state: []int{1}, workspace: anyStore{}, calls: 1, want: true},
		"a store without a call": {state: []int{1}, workspace: anyStore{}},
		"a call without a store": {state: []int{1}, calls: 1},
	} {
		st := a.newStep(new(rollout.NewState(rollout.Task{}, nil, []int{1}, c.workspace)), ordinaryReply)
		res := &contexts.Result{State: c.state, Turns: []*rollout.Turn{{Transition: &rollout.Transition{ToolCalls: c.calls}}}}
		assert.Equal(t, c.want, st.rewriteOf(&compactor{can: &contexts.Abilities{}}, res).ChangedSession, name)
	}
}

// withoutAbilities has none of the functions that [contexts.Base] gives.
type withoutAbilities struct{ contexts.Manager }

func (withoutAbilities) Abilities() contexts.Abilities {
	can := contexts.Base{}.Abilities()
	can.Compacts = true
	can.CheckPolicy, can.Initialize = nil, nil
	can.Relieve, can.MustRelieve = nil, nil
	can.TokenLimit = nil
	return can
}

func TestAManagerWithoutBaseFoldsAndBranches(t *testing.T) {
	var m withoutAbilities
	m.Manager = once{compact: func(_ context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{Messages: c.Seed}, nil
	}}
	a := newAgent(t, Config{Policy: scripted.New(scripted.Say(note("a"), note("b"))), Env: &envtest.Replayed{}, Context: m})
	branch, err := a.Branch(t.Context(), startAndAdvance(t, a, 2), "1")
	require.NoError(t, err)
	assert.Equal(t, 1, branch.ContextVersion)
	assert.Equal(t, "a b", observation(advance(t, a, branch, 1)))
}

func TestEachManagerKnowsWhatItsOwnLastFoldLeft(t *testing.T) {
	list, err := contexts.Combine(keepLast{}, keepLast{})
	require.NoError(t, err)
	s := rollout.State{}.WithTurn(&rollout.Turn{Tag: rollout.TagTask})
	s.Rewrites = s.Rewrites.Append(rollout.Rewrite{Manager: 0, After: 10}, rollout.Rewrite{Manager: 1, After: 20})
	st := newAgent(t, Config{Policy: scripted.New(echoing), Context: list}).newStep(&s, byBudget)
	st.findCandidates()
	assert.Equal(t, 10, st.candidates[0].tokensAfterRewrite)
	assert.Equal(t, 20, st.candidates[1].tokensAfterRewrite)
}

func TestAManagerForOpenRepliesAlsoFoldsATightContext(t *testing.T) {
	at := situation{begun: true, maxTokens: 100, window: allowance{limit: 800, used: 790}}
	assert.Equal(t, contexts.ReasonOverflow, at.dueReason(&candidate{inReply: true, whenTight: true}))
}

func TestOnlyTheFoldBeforeTheLastStepIsFree(t *testing.T) {
	for name, c := range map[string]struct {
		used  int
		costs bool
	}{
		"two steps are left": {used: 1, costs: true},
		"one is left":        {used: 2},
		"none is left":       {used: 3, costs: true},
	} {
		at := situation{steps: allowance{limit: 3, used: c.used}}
		assert.Equal(t, c.costs, at.costsStep(oneStep, 1), name)
	}
}

func TestAFoldReadsWholeRepliesInAJobOfChunks(t *testing.T) {
	c := Config{Policy: scripted.New(scripted.Say("notes")), Env: counting{}, Parser: parser.TokenChunk()}
	turn := playDerived(t, c, contexts.Derivation{Tag: "own"})
	assert.Equal(t, rollout.Text{Content: "notes"}, turn.Transition.Action)
	assert.Equal(t, rollout.Tag("own"), turn.Tag)
}

func TestCompactLeavesAnOpenReplyAlone(t *testing.T) {
	list, err := contexts.Combine(segmentsOf(4), keepLast{})
	require.NoError(t, err)
	a := newAgent(t, Config{Policy: scripted.New(continuing("abcdef")), Context: list})
	s, err := a.Compact(t.Context(), startAndAdvance(t, a, 1), "")
	require.NoError(t, err)
	assert.Zero(t, s.Compactions)
}

func TestAForcedFoldComesOnceAndAsAManualOne(t *testing.T) {
	var reasons []contexts.Reason
	playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say(add(1), add(1), "two")), Context: asking{asked: &reasons}, ForceFolds: true}))
	assert.Equal(t, []contexts.Reason{contexts.ReasonManual}, reasons)
}

// twiceAtFirst would ask twice before the second reply.
type twiceAtFirst struct{ once }

func (twiceAtFirst) ShouldCompact(s rollout.State, _ policy.Prompt, _ contexts.Agent) bool {
	return s.TurnsTaken() == 1 && s.Compactions < 2
}

func TestAManagerThatChangesNothingIsNotAskedAgain(t *testing.T) {
	m := twiceAtFirst{once{compact: func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		turn, err := c.AskOne(ctx, say("a"))
		return contexts.Result{Unchanged: true, Turns: []*rollout.Turn{turn}}, err
	}}}
	c := Config{Policy: scripted.New(echoing), Context: m}
	assert.Equal(t, 1, playTask(t, newAgent(t, c)).Tagged(rollout.TagFold))
}
