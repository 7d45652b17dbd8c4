package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/policy"
	"focus/policy/scripted"
	"focus/policy/tinylm"
	"focus/rollout"
)

var countPrompt = []rollout.Message{rollout.User("count")}

// The oracle is the logprobs at sampling, which come from another path through the model.
func TestAScoreHasTheLogprobsOfSampling(t *testing.T) {
	model, err := tinylm.NewPolicy(tinylm.PolicyConfig{})
	require.NoError(t, err)
	defer func() { _ = model.Close() }()
	for name, manager := range map[string]contexts.Manager{"whole": nil, "segments": contexts.Segments{Tokens: 2}} {
		a := newAgent(t, Config{Policy: model, Env: counting{}, Context: manager, MaxTokens: 6, MaxSteps: 3})
		s := playTask(t, a)
		turns := slices.Collect(s.Turns())
		var want rollout.ScoreResult
		for _, turn := range turns {
			want.IDs = append(want.IDs, turn.Sampled()...)
			want.Logprobs = append(want.Logprobs, turn.Logprobs...)
		}
		require.Equal(t, manager != nil, len(turns) > 1, name)

		got, err := a.Score(t.Context(), s.Task,
			rollout.ScoreRequest{Turns: turns, Top: 2},
			rollout.ScoreRequest{Messages: countPrompt, Turns: turns},
			rollout.ScoreRequest{Messages: []rollout.Message{rollout.User("What is 3 + 4?")}, Turns: turns})
		require.NoError(t, err)
		for _, same := range got[:2] {
			require.Equal(t, want.IDs, same.IDs, name)
			require.InDeltaSlice(t, want.Logprobs, same.Logprobs, 1e-4, name)
			require.Equal(t, model.Version(), same.Version)
		}
		require.Equal(t, want.IDs, got[2].IDs, name)
		require.NotEqual(t, got[1].Logprobs, got[2].Logprobs, "another prompt gives other logprobs")
		require.Len(t, got[0].TopIDs, 2*len(want.IDs))
		for i, lp := range got[0].Logprobs {
			require.GreaterOrEqual(t, got[0].TopLogprobs[2*i], lp, "the best id at place %d", i)
		}
	}
}

func built[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// scoringPolicy is a scripted policy with another ScoreTop, which may be nil, and with a number as its version.
type scoringPolicy struct {
	*scripted.Policy
	version atomic.Int64
	score   func(prefix rollout.Tokens, ids []rollout.TokenID) (policy.Scores, error)
}

func newScoringPolicy() *scoringPolicy {
	return &scoringPolicy{Policy: scripted.New(scripted.Say("ok"))}
}

func (p *scoringPolicy) Version() rollout.PolicyVersion {
	return rollout.PolicyVersion(strconv.FormatInt(p.version.Load(), 10))
}

func (p *scoringPolicy) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.Score = nil
	if p.score != nil {
		can.ScoreTop = func(_ context.Context, prefix rollout.Tokens, ids []rollout.TokenID, _ int) (policy.Scores, error) {
			return p.score(prefix, ids)
		}
	}
	return can
}

// ofTurns asks for turns that each have a prompt of one id and a reply of one id.
func ofTurns(pairs ...rollout.TokenID) (r rollout.ScoreRequest) {
	for pair := range slices.Chunk(pairs, 2) {
		r.Turns = append(r.Turns, &rollout.Turn{Context: rollout.NewTokens(pair...), PrefixLen: 1})
	}
	return r
}

func TestWhatThePolicyReadsForAScore(t *testing.T) {
	const prompt = "<|im_start|>user\ncount<|im_end|>\n<|im_start|>assistant\n"
	notes := ofTurns(1, 'n')
	notes.Messages = countPrompt
	notes.Turns[0].Fold = &rollout.FoldConversation{Tools: []rollout.ToolSchema{{Name: "store"}}}
	for name, c := range map[string]struct {
		request rollout.ScoreRequest
		// read matches the prefix, a bar and the scored ids.
		read string
	}{
		"a text":              {rollout.ScoreRequest{Messages: countPrompt, Text: "7"}, `(?s)"add".*assistant\n\|7$`},
		"without tools":       {rollout.ScoreRequest{Messages: countPrompt, Begin: "Sum: ", Text: "7", NoTools: true}, `^\Q` + prompt + `Sum: |7\E$`},
		"notes and its tools": {notes, `(?s)"store".*assistant\n\|n$`},
	} {
		var read string
		p := newScoringPolicy()
		p.score = func(prefix rollout.Tokens, ids []rollout.TokenID) (policy.Scores, error) {
			read = fmt.Sprintf("%s|%s", scripted.Bytes{}.AppendBytes(nil, prefix.Slice()), scripted.Bytes{}.AppendBytes(nil, ids))
			return policy.Scores{Logprobs: make([]float32, len(ids))}, nil
		}
		_, err := newAgent(t, Config{Policy: p}).Score(t.Context(), rollout.Task{}, c.request)
		require.NoError(t, err)
		require.Regexp(t, c.read, read, name)
	}
}

func TestTextBetweenSegmentsIsReadAndNotScored(t *testing.T) {
	first := &rollout.Turn{Context: rollout.NewTokens(1, 2), PrefixLen: 1}
	second := &rollout.Turn{Context: first.Context.Append(3, 4), PrefixLen: 3}
	tokens := 0
	s := Scorer{Policy: scripted.New(nil), Count: func(n int) { tokens += n }}
	got, err := s.Score(t.Context(), rollout.ScoreRequest{Turns: []*rollout.Turn{first, second}})
	require.NoError(t, err)
	require.Equal(t, []rollout.TokenID{2, 4}, got[0].IDs)
	require.Equal(t, []float32{scripted.Logprob(2), scripted.Logprob(4)}, got[0].Logprobs)
	require.Equal(t, 4, tokens, "both are in one request")
}

func TestScoresAreSentTogetherAndAgainAfterAnUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int64
		updated := make(chan struct{})
		p := newScoringPolicy()
		p.score = func(rollout.Tokens, []rollout.TokenID) (policy.Scores, error) {
			asked.Add(1)
			logprob := -float32(p.version.Load())
			<-updated
			return policy.Scores{Logprobs: []float32{logprob}}, nil
		}
		go func() {
			synctest.Wait()
			assert.EqualValues(t, 2, asked.Load(), "equal requests are sent once")
			p.version.Store(5)
			close(updated)
		}()
		tokens := 0
		s := Scorer{Policy: p, Count: func(n int) { tokens += n }}
		got, err := s.Score(t.Context(), ofTurns(1, 7), ofTurns(1, 8), ofTurns(1, 7))
		require.NoError(t, err)
		require.Equal(t, rollout.ScoreResult{IDs: []rollout.TokenID{7}, Logprobs: []float32{-5}, Version: "5"}, got[2])
		require.Equal(t, 4, tokens)
	})
}

// repliesOfJob is as the source of replies in a job.
type repliesOfJob struct {
	Replies
	pausable policy.Policy
}

func (r repliesOfJob) Policy() policy.Policy { return r.pausable }

func TestAllPartsOfAScoreComeFromOneVersionOfThePolicyOfTheJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newScoringPolicy()
		p.score = func(_ rollout.Tokens, ids []rollout.TokenID) (policy.Scores, error) {
			if ids[0] == 4 && p.version.Load() == 0 {
				synctest.Wait() // until the other part has its answer
				p.version.Store(5)
			}
			return policy.Scores{Logprobs: []float32{-float32(p.version.Load())}}, nil
		}
		a := newAgent(t, Config{Policy: scripted.New(nil)}).WithReplies(repliesOfJob{pausable: p})
		got, err := a.Score(t.Context(), rollout.Task{}, ofTurns(1, 2, 3, 4))
		require.NoError(t, err)
		require.Equal(t, rollout.ScoreResult{IDs: []rollout.TokenID{2, 4}, Logprobs: []float32{-5, -5}, Version: "5"}, got[0])
	})
}

func TestAPolicyThatCannotScoreStopsTheJob(t *testing.T) {
	answering := func(got policy.Scores, err error) policy.Policy {
		p := newScoringPolicy()
		p.score = func(rollout.Tokens, []rollout.TokenID) (policy.Scores, error) { return got, err }
		return p
	}
	request := ofTurns(1, 2)
	request.Top = 50
	for cause, p := range map[string]policy.Policy{
		"no logprobs of a prompt":       newScoringPolicy(),
		"not list the most likely":      scripted.New(nil),
		"at most 20.*--max-logprobs 50": answering(policy.Scores{}, &policy.Error{Kind: policy.KindRefused, Status: 400, Detail: "at most 20"}),
		"gives 0 logprobs":              answering(policy.Scores{}, nil),
	} {
		_, err := Scorer{Policy: p}.Score(t.Context(), request)
		require.Regexp(t, cause, err)
		require.Equal(t, blame.Job, blame.Of(err))
	}
	require.NoError(t, CheckScoring(scripted.New(nil), 0))
	require.ErrorContains(t, CheckScoring(scripted.New(nil), 1), "cannot score")
}

func TestRequestsThatCannotBeScored(t *testing.T) {
	turns := ofTurns(1, 2, 3, 4).Turns
	for why, r := range map[string]rollout.ScoreRequest{
		"negative":                {Messages: countPrompt, Text: "7", Top: -1},
		"remove one":              {Messages: countPrompt, Text: "7", Turns: turns},
		"set Messages":            {Text: "7"},
		"is empty":                {Messages: countPrompt[:0], Turns: turns},
		"last message is a reply": {Messages: []rollout.Message{rollout.Assistant("7")}, Text: "7"},
		"several replies":         {Messages: countPrompt, Turns: turns},
	} {
		got, err := Scorer{Policy: scripted.New(nil)}.Score(t.Context(), ofTurns(1, 2), r)
		require.Regexp(t, "^score request 1: .*"+why, err)
		require.Nil(t, got)
	}
}

func TestOnlyTheScoreThatIsTooLongIsMissing(t *testing.T) {
	long := rollout.ScoreRequest{Turns: []*rollout.Turn{{Context: rollout.NewTokens(1, 2, 3), PrefixLen: 1}}}
	got, err := Scorer{Policy: scripted.NewWindow(nil, 3)}.Score(t.Context(), long, ofTurns(1, 2))
	require.ErrorIs(t, err, rollout.ErrTooLongToScore)
	require.Equal(t, rollout.ScoreResult{TooLong: "the prompt and the reply have 3 tokens, and the policy scores at most 2"}, got[0])
	require.Equal(t, []float32{scripted.Logprob(2)}, got[1].Logprobs)
}

func TestAScoreThatIsNotAdmittedIsNeitherSentNorCounted(t *testing.T) {
	s := Scorer{Policy: newScoringPolicy(), Count: func(int) { t.Error("it was counted") }}
	s.Admit = func(tokens int) error { return fmt.Errorf("%d are too many", tokens) }
	_, err := s.Score(t.Context(), ofTurns(1, 2))
	require.EqualError(t, err, "2 are too many")
}

// scoringManager calls score before each turn, and changes nothing.
type scoringManager struct {
	contexts.Base
	score func(context.Context, *contexts.Compaction) error
}

func (m scoringManager) Abilities() contexts.Abilities {
	can := m.Base.Abilities()
	can.WhenFull = true
	return can
}

func (scoringManager) ShouldCompact(rollout.State, policy.Prompt, contexts.Agent) bool { return true }

func (m scoringManager) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	if err := m.score(ctx, &c); err != nil {
		return contexts.Result{}, err
	}
	return contexts.Result{}, contexts.ErrDeclined
}

// The key and the entry are written out as earlier runs have them.
func TestAManagerFindsItsScoresInTheLogOfItsWeights(t *testing.T) {
	log, err := replies.Open(t.TempDir(), replies.Header{})
	require.NoError(t, err)
	defer func() { _ = log.Close() }()
	task := rollout.Task{ID: "t"}
	x := Expansion{Task: task, Branch: "0", Log: log.Answers(t.Context(), task.Key(), "0")}
	key := x.Log.OtherModelKey("score", "0", fmt.Sprint(rollout.NewTokens(1, 2).Hash(), 2, 1, 0))
	x.Log.Put(key, map[string]any{"logprobs": []float32{-9}, "version": "0"})
	tokens := 0
	x.Scored = func(n int) { tokens += n }

	asked := 0
	p := newScoringPolicy()
	p.score = func(rollout.Tokens, []rollout.TokenID) (policy.Scores, error) {
		asked++
		return policy.Scores{Logprobs: []float32{-1}}, nil
	}
	var seen []float32
	m := scoringManager{score: func(ctx context.Context, c *contexts.Compaction) error {
		got, err := c.Score(ctx, ofTurns(1, 2))
		seen = append(seen, got[0].Logprobs...)
		return err
	}}
	plain := playTask(t, newAgent(t, Config{Policy: p}))
	for _, version := range []int64{0, 1, 1} {
		p.version.Store(version)
		path, err := newAgent(t, Config{Policy: p, Context: m}).Play(t.Context(), x)
		require.NoError(t, err)
		require.Equal(t, 1, path[0].State.Len())
		require.Equal(t, plain.Last().Context.Slice(), path[0].State.Last().Context.Slice())
	}
	require.Equal(t, []float32{-9, -1, -1}, seen)
	require.Equal(t, 1, asked)
	require.Equal(t, 6, tokens)
}

// withoutSystem has a chat template that refuses a system message.
type withoutSystem struct{ *scripted.Policy }

func (p withoutSystem) Prepare(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	if messages[0].Role == rollout.RoleSystem {
		return policy.Prompt{}, &policy.TemplateError{Err: errors.New("no system message")}
	}
	return p.Policy.Prepare(messages, tools)
}

func TestARefusedScoreIsNoFaultOfTheModel(t *testing.T) {
	m := scoringManager{score: func(ctx context.Context, c *contexts.Compaction) error {
		if c.Rollout.Len() == 0 {
			return nil
		}
		_, err := c.Score(ctx, rollout.ScoreRequest{Messages: []rollout.Message{rollout.System("x")}, Text: "7"})
		return err
	}}
	a := newAgent(t, Config{Policy: withoutSystem{scripted.New(scripted.Say(add(1)))}, Context: m})
	_, err := a.Play(t.Context(), Expansion{})
	require.ErrorContains(t, err, "no system message")
}

func TestAContextToolInAListScores(t *testing.T) {
	tools, err := contexts.NewContextTools(contexts.Operation{
		Schema: rollout.ToolSchema{Name: "add"},
		Run: func(ctx context.Context, c contexts.OperationCall) (contexts.Operated, error) {
			got, err := c.Compaction().Score(ctx, rollout.ScoreRequest{Messages: c.Rollout.Seed, Text: "7"})
			return contexts.Operated{Rollout: c.Rollout, Result: fmt.Sprint(got[0].Logprobs[0])}, err
		},
	})
	require.NoError(t, err)
	list := built(contexts.Combine(scoringManager{score: func(context.Context, *contexts.Compaction) error { return nil }}, tools))
	s := playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say(add(1), "ok")), Env: counting{}, Context: list}))
	require.Equal(t, fmt.Sprint(scripted.Logprob('7')), s.Messages.At(2).Content)
}

// blankFirst puts a blank before each text that it encodes, as SentencePiece does.
type blankFirst struct{ policy.Policy }

func (p blankFirst) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.Encode = func(text string) []rollout.TokenID { return scripted.Encode(" " + text) }
	return can
}

func TestAScoredTextGetsNoBlankBeforeIt(t *testing.T) {
	got, err := Scorer{Policy: blankFirst{scripted.New(nil)}}.Score(t.Context(), rollout.ScoreRequest{Messages: countPrompt, Begin: "<answer>", Text: "7"})
	require.NoError(t, err)
	require.Equal(t, scripted.Encode("7"), got[0].IDs)
}
