package agent

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	contexts "focus/context"
	"focus/env"
	"focus/internal/turn/content"
	"focus/parser"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// continuing says the replies in order, in as many requests as it is asked in. The last one is repeated.
func continuing(replies ...string) scripted.Script {
	reply, start := -1, 0
	return func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if !c.Prompt.Exact {
			reply = min(reply+1, len(replies)-1)
			start = c.Prompt.Tokens.Len()
		}
		return append(scripted.Encode(replies[reply]), scripted.IMEnd)[c.Prompt.Tokens.Len()-start:], nil
	}
}

// unknownWindow is a policy that does not tell its window.
type unknownWindow struct{ *scripted.Policy }

func (p unknownWindow) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.Window = 0
	return can
}

// watched is an environment that records all that it is told.
type watched struct {
	counting
	got *[]any
}

func (w watched) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	*w.got = append(*w.got, a, content.SampledIn(ctx))
	return w.counting.Step(ctx, s, a)
}

func (w watched) Finish(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	*w.got = append(*w.got, "finish", a, content.SampledIn(ctx))
	return w.counting.Finish(ctx, s, a)
}

func segmentsOf(tokens int, stop ...string) contexts.Segments {
	return contexts.Segments{Tokens: tokens}.EndingAt(stop...)
}

// outcome is what segments must not change.
type outcome struct {
	Told              []any
	Episode, Messages []rollout.Message
	Rows              [][]rollout.TokenID
	Reason            rollout.StopReason
	Scores            rollout.Scores
	Truncated         bool
	Steps, Replies    int
}

func TestSegmentsChangeNothingButTheRequests(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		reply := rapid.Custom(func(t *rapid.T) string {
			return rapid.SampledFrom([]string{"", "<think>a END\n\n\nü€</think>\n\n", " größer\n\n", "ND"}).Draw(t, "words") +
				rapid.SampledFrom([]string{add(1), add(2) + "\n\n" + add(3), add(4) + "END more", "<tool_call>\n{oops\n</tool_call>", "done "}).Draw(t, "action")
		})
		replies := rapid.SliceOfN(reply, 1, 5).Draw(t, "replies")
		limit := func(name string, from, to int) int {
			return rapid.OneOf(rapid.Just(9999), rapid.IntRange(from, to)).Draw(t, name)
		}
		c := Config{
			MaxSteps: rapid.IntRange(1, 6).Draw(t, "steps"), MaxTokens: limit("reply", 20, 90), MaxParseFailures: 2,
			MaxRolloutTokens: limit("rollout", 30, 300), MaxResponseTokens: limit("response", 60, 400),
			Stop: rapid.SampledFrom([][]string{nil, {"END"}, {"\n\n"}}).Draw(t, "stop"),
		}
		window := limit("window", 180, 500)
		hidden := rapid.Bool().Draw(t, "the window is unknown")
		task := rollout.Task{ID: "t", Prefill: rapid.SampledFrom([]string{"", "So E"}).Draw(t, "prefill")}
		other := rapid.SampledFrom([]contexts.Manager{
			contexts.Base{}, contexts.KeepRecent{Trigger: contexts.Turns{Every: 2}, Keep: 2},
		}).Draw(t, "manager")
		play := func(managers ...contexts.Manager) (o outcome) {
			model := scripted.NewWindow(continuing(replies...), window)
			c.Policy = model
			if hidden {
				c.Policy = unknownWindow{model}
			}
			c.Env = watched{counting{tools: true}, &o.Told}
			list, err := contexts.Combine(managers...)
			require.NoError(t, err)
			c.Context = list
			a, err := New(c)
			require.NoError(t, err)
			root, err := a.Start(t.Context(), task, "0")
			require.NoError(t, err)
			s, err := a.Run(t.Context(), root)
			require.NoError(t, err)
			requests, tokens := a.Bounds(root, 0)
			require.LessOrEqual(t, s.Len(), requests)
			require.LessOrEqual(t, s.Generated(), tokens)
			for _, region := range rollout.Regions(s.Turns()) {
				o.Rows = append(o.Rows, region.Tokens().Slice())
			}
			o.Episode, o.Messages = s.Episode().Completion(), s.Messages.From(0)
			o.Reason, o.Truncated = s.Reason(), s.Truncated
			o.Steps, o.Replies = s.Steps(), s.Replies()
			o.Scores = s.Scores()
			return o
		}
		cut := segmentsOf(rapid.IntRange(1, 50).Draw(t, "tokens"), rapid.SampledFrom([][]string{nil, {"\n\n"}, {"D", "\""}}).Draw(t, "texts")...)
		require.Equal(t, play(other), play(cut, other))
	})
}

// chatting is an environment without tools that asks for three replies, and records their texts.
type chatting struct {
	counting
	got *[]any
}

func (c chatting) Step(_ context.Context, at env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	switch a := a.(type) {
	case rollout.TokenChunk:
		if !a.Final {
			return at, &rollout.Transition{}, nil
		}
		*c.got = append(*c.got, a.Reply)
	case rollout.Text:
		*c.got = append(*c.got, a.Content)
	}
	if len(*c.got) == 3 {
		return c.done(at, 1, rollout.StopAnswered)
	}
	return at, &rollout.Transition{Observations: []rollout.Message{rollout.User("Go on.")}}, nil
}

func TestEachReplyHasItsOwnLimitWhereChunksAreSteps(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		texts := []string{"ok", "größer als alle anderen", "<think>a ü€</think>\n\nthe answer is here"}
		replies := rapid.SliceOfN(rapid.SampledFrom(texts), 3, 3).Draw(t, "replies")
		task := rollout.Task{ID: "t", Prefill: rapid.SampledFrom([]string{"", "So "}).Draw(t, "prefill")}
		play := func(c Config) (o outcome) {
			c.Policy = scripted.New(continuing(replies...))
			c.Env = chatting{got: &o.Told}
			c.MaxSteps = 999
			a, err := New(c)
			require.NoError(t, err)
			root, err := a.Start(t.Context(), task, "0")
			require.NoError(t, err)
			s, err := a.Run(t.Context(), root)
			require.NoError(t, err)
			for _, region := range rollout.Regions(s.Turns()) {
				o.Rows = append(o.Rows, region.Tokens().Slice())
			}
			o.Episode = s.Episode().Completion()
			o.Reason, o.Truncated = s.Reason(), s.Truncated
			o.Replies = s.Replies()
			return o
		}
		limit := rapid.IntRange(1, 40).Draw(t, "limit")
		chunks := segmentsOf(rapid.IntRange(1, 12).Draw(t, "tokens"))
		want := play(Config{MaxTokens: limit})
		require.Len(t, want.Told, 3)
		require.Equal(t, want, play(Config{MaxReplyTokens: limit, Context: chunks}))
		require.Equal(t, want, play(Config{MaxReplyTokens: limit, Context: chunks.EndingAt("e")}))
	})
}

func TestALimitThatWouldKeepAReplyFromTheEnvironmentIsRefused(t *testing.T) {
	_, err := New(Config{
		Policy: scripted.New(continuing("ok")), Env: counting{}, MaxReplyTokens: 7,
		Context: contexts.AppendOnly{Continuation: true}, Parser: parser.TokenChunk(),
	})
	require.ErrorContains(t, err, "cannot end a reply at max_reply_tokens")
}

func sampledTexts(s rollout.State) (texts []string) {
	for turn := range s.Turns() {
		texts = append(texts, strings.TrimSuffix(string(scripted.Bytes{}.AppendBytes(nil, turn.Sampled())), "<|im_end|>"))
	}
	return texts
}

func TestASegmentEndsOnTheTokenThatCompletesItsText(t *testing.T) {
	want := []string{"<think>a\n\n", "\nb</think>\n\n", strings.Repeat("c", 19) + "\n", "\n", "d"}
	s := playTask(t, newAgent(t, Config{
		Policy: scripted.New(continuing(strings.Join(want, ""))), Env: counting{}, Context: segmentsOf(20, "\n\n"), MaxSteps: 1,
	}))
	require.Equal(t, want, sampledTexts(s))
	require.Equal(t, []string{"\n\n"}, s.Last().Sampling.StopStrings, "the server can stop there")
	require.False(t, s.Truncated)
}

func TestTheLimitsOfSegments(t *testing.T) {
	for name, tc := range map[string]struct {
		config Config
		want   []int
	}{
		"each chunk is a step":      {Config{Context: segmentsOf(600), MaxSteps: 2, Env: counting{}}, []int{600, 600}},
		"a written limit of chunks": {Config{Context: segmentsOf(600), MaxSteps: 2, MaxTokens: 100, Env: counting{}}, []int{100, 100}},
		"with tools":                {Config{Context: segmentsOf(600), MaxSteps: 2}, []int{600, 600, 600, 200}},
		"one step is a whole reply": {Config{Context: segmentsOf(900), MaxSteps: 1}, []int{900, 900, 200}},
		"a written limit":           {Config{Context: segmentsOf(600), MaxTokens: 700}, []int{600, 100}},
		"a named parser":            {Config{Context: segmentsOf(600), MaxTokens: 700, Env: counting{}, Parser: parser.Text()}, []int{600, 100}},
		"without steps":             {Config{Context: contexts.WithoutStep(segmentsOf(600)), MaxTokens: 700, Env: counting{}}, []int{600, 100}},
		"continuation":              {Config{Context: contexts.AppendOnly{Continuation: true}, MaxTokens: 900}, []int{900, 900, 200}},
	} {
		tc.config.Policy = scripted.New(continuing(strings.Repeat("x", 2000)))
		var got []int
		for _, text := range sampledTexts(playTask(t, newAgent(t, tc.config))) {
			got = append(got, len(text))
		}
		require.Equal(t, tc.want, got, name)
	}
}

func TestTheSpanOfACallLiesInItsLastSegment(t *testing.T) {
	s := playTask(t, newAgent(t, Config{Policy: scripted.New(continuing("So: "+add(1), "one")), Context: segmentsOf(30), MaxSteps: 1}))
	turns := slices.Collect(s.Turns())
	require.Len(t, turns, 3, "the final answer follows")
	require.Equal(t, rollout.Span{End: len(turns[1].Sampled()) - 1}, turns[1].Attempts[0].Span)
}

func TestFinishLetsAnOpenReplyEndFirst(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(continuing(add(2), "two")), Context: segmentsOf(10)})
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	s, err = a.Step(t.Context(), s)
	require.NoError(t, err)
	s, err = a.Finish(t.Context(), s)
	require.NoError(t, err)
	require.Equal(t, 2.0, reward(t, s))
	require.Equal(t, []rollout.Message{rollout.User(DefaultFinalInstruction)}, s.Episode().Replies[1].Before)
}

func TestATextAtTheEndOfTheWindowEndsTheReply(t *testing.T) {
	play := func(window int) rollout.State {
		return playTask(t, newAgent(t, Config{Policy: scripted.NewWindow(continuing("a.b."), window), Context: segmentsOf(20, ".")}))
	}
	first := slices.Collect(play(1000).Turns())[0]
	require.Equal(t, []string{"a."}, sampledTexts(play(first.Context.Len())))
}

// game gives a point for each of its four moves. It records them, and counts the chunks before their ends.
type game struct {
	counting
	oneMove bool
	moves   *[]any
	chunks  *int
}

func (g game) Abilities() env.Abilities { return env.Abilities{Moves: true, OneMove: g.oneMove} }

func (g game) Step(_ context.Context, at env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	text, _ := a.(rollout.Text)
	chunk, isChunk := a.(rollout.TokenChunk)
	if isChunk && !chunk.Final {
		*g.chunks++
		return at, &rollout.Transition{}, nil
	}
	*g.moves = append(*g.moves, text.Content+chunk.Reply)
	return at, &rollout.Transition{Reward: new(1.0), Done: len(*g.moves) == 4, Observations: []rollout.Message{rollout.User("Go on.")}}, nil
}

func playGame(t require.TestingT, c Config, g game, facts Config) (o outcome, chunks int) {
	g.moves, g.chunks = &o.Told, &chunks
	c.Env = g
	c.EnvIgnoresSegments = facts.EnvIgnoresSegments
	a, err := New(c)
	require.NoError(t, err)
	path, err := a.Play(context.Background(), Expansion{})
	require.NoError(t, err)
	s := path[0].State
	o.Episode, o.Scores = s.Episode().Completion(), s.Scores()
	o.Reason, o.Truncated = s.Reason(), s.Truncated
	o.Steps, o.Replies = s.Steps(), s.Replies()
	return o, chunks
}

func TestSegmentsChangeNoRewardOfAGame(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		texts := []string{"ok", " größer als alle anderen\n", "<think>a ü€</think>\n\nthe answer is here"}
		replies := rapid.SliceOfN(rapid.SampledFrom(texts), 1, 4).Draw(t, "replies")
		c := Config{
			MaxSteps: rapid.IntRange(1, 5).Draw(t, "steps"), MaxTokens: rapid.IntRange(1, 60).Draw(t, "limit"),
			MaxRolloutTokens: rapid.IntRange(0, 150).Draw(t, "rollout"), FinalInstruction: rapid.SampledFrom([]string{"", "Now."}).Draw(t, "final"),
		}
		window := rapid.IntRange(50, 400).Draw(t, "window")
		facts := Config{EnvIgnoresSegments: rapid.Bool().Draw(t, "built in")}
		play := func(m contexts.Manager) outcome {
			c.Policy, c.Context = scripted.NewWindow(continuing(replies...), window), m
			o, _ := playGame(t, c, game{}, facts)
			return o
		}
		require.Equal(t, play(nil), play(segmentsOf(rapid.IntRange(1, 12).Draw(t, "tokens"))))
	})
}

func TestWhoGetsChunksAndPaysForThem(t *testing.T) {
	// Each move has two segments, and there are four steps.
	for name, c := range map[string]struct {
		game          game
		facts         Config
		parser        parser.Parser
		moves, chunks int
	}{
		"a game of focus":    {facts: Config{EnvIgnoresSegments: true}, moves: 4},
		"a user's game":      {moves: 4, chunks: 4},
		"a job of one reply": {game: game{oneMove: true}, moves: 2, chunks: 2},
		"a parser of chunks": {parser: parser.TokenChunk(), moves: 2, chunks: 2},
	} {
		cfg := Config{Policy: scripted.New(continuing("e2-e4")), Context: segmentsOf(3), Parser: c.parser, MaxSteps: 4}
		o, chunks := playGame(t, cfg, c.game, c.facts)
		require.Equal(t, []int{c.moves, c.chunks}, []int{len(o.Told), chunks}, name)
	}
	neverContinued := Config{Policy: scripted.New(continuing("e2-e4")), Context: restarting{segmentsOf(3)}, MaxTokens: 9}
	o, _ := playGame(t, neverContinued, game{}, Config{})
	require.Equal(t, rollout.StopMaxSteps, o.Reason)
}

// restarting begins a new reply after each segment.
type restarting struct{ contexts.Segments }

func (m restarting) Prepare(rs rollout.State, a contexts.Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	return m.Base.Prepare(rs, a, tools)
}
