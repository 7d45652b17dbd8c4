package agent

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	contexts "focus/context"
	"focus/internal/turn/content"
	"focus/policy/scripted"
	"focus/rollout"
)

// deciding is a manager that calls a function once before each turn, also inside replies.
type deciding struct {
	contexts.Base
	decide func(context.Context, *contexts.Compaction) (contexts.Result, error)
}

func (m deciding) Abilities() contexts.Abilities {
	can := m.Base.Abilities()
	can.InReply, can.StepOnlyIfAsked = true, true
	return can
}

func (m deciding) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	if last := c.Rollout.Last(); last == nil || last.Tag == rollout.TagFold {
		return contexts.Result{}, contexts.ErrDeclined
	}
	res, err := m.decide(ctx, &c)
	res.State = c.State
	return res, err
}

type eachTurn struct{}

func (eachTurn) Fires(contexts.TriggerInput) bool { return true }

func (eachTurn) Abilities() contexts.TriggerAbilities { return contexts.TriggerAbilities{} }

// undistracted says its replies in order, whatever it still sees of them. It answers "Notes?" with "n".
func undistracted(replies ...string) scripted.Script {
	var rest []rollout.TokenID
	return func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if strings.Contains(c.Text(), "Notes?") {
			return []rollout.TokenID{'n', scripted.IMEnd}, nil
		}
		if !c.Prompt.Exact {
			rest = append(scripted.Encode(replies[0]), scripted.IMEnd)
			replies = replies[min(1, len(replies)-1):]
		}
		said := rest
		rest = rest[min(len(rest), c.Sampling.MaxTokens):]
		return said, nil
	}
}

func playDeciding(t require.TestingT, c Config, task rollout.Task, cut contexts.Manager, m deciding) rollout.State {
	m.Trigger = eachTurn{}
	list, err := contexts.Combine(cut, contexts.WithoutStep(m))
	require.NoError(t, err)
	c.Context = list
	a, err := New(c)
	require.NoError(t, err)
	s, err := a.Start(context.Background(), task, "0")
	require.NoError(t, err)
	s, err = a.Run(context.Background(), s)
	require.NoError(t, err)
	return s
}

var notesQuestion = contexts.Question{Messages: []rollout.Message{rollout.User("Notes?")}}

func TestARewriteInsideAReplyChangesOnlyThePrompts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		reply := rapid.Custom(func(t *rapid.T) string {
			return rapid.SampledFrom([]string{"", "<think>first of all END ü€</think>\n\n", " größer "}).Draw(t, "words") +
				rapid.SampledFrom([]string{add(1), add(2) + add(3), add(4) + "END more", "<tool_call>\n{oops\n</tool_call>", "done"}).Draw(t, "action")
		})
		replies := rapid.SliceOfN(reply, 1, 4).Draw(t, "replies")
		c := Config{
			MaxSteps: rapid.IntRange(1, 4).Draw(t, "steps"), MaxTokens: rapid.SampledFrom([]int{15, 60, 999}).Draw(t, "limit"),
			Stop: rapid.SampledFrom([][]string{nil, {"END"}}).Draw(t, "stop"),
		}
		task := rollout.Task{ID: "t", Prefill: rapid.SampledFrom([]string{"", "So "}).Draw(t, "prefill")}
		cut := segmentsOf(rapid.IntRange(3, 20).Draw(t, "tokens"))
		// shown has what the prompt of a turn must end with, by its place in the log.
		shown := map[int][]rollout.TokenID{}
		trim := func(ctx context.Context, c *contexts.Compaction) (res contexts.Result, err error) {
			if rapid.Bool().Draw(t, "asks") {
				res.Turns, err = c.Ask(ctx, nil, notesQuestion)
			}
			res.Messages = rapid.SampledFrom([][]rollout.Message{c.Messages, c.Seed}).Draw(t, "kept")
			res.Unchanged = c.OpenIDs == nil || rapid.Bool().Draw(t, "unchanged")
			want := c.OpenIDs
			if !res.Unchanged && rapid.Bool().Draw(t, "trims") {
				want = c.OpenIDs[rapid.IntRange(0, len(c.OpenIDs)).Draw(t, "from"):]
				res.OpenIDs = want
			}
			shown[c.Rollout.Len()+len(res.Turns)] = slices.Concat(scripted.Encode("<|im_start|>assistant\n"), want)
			return res, err
		}
		play := func(m deciding) (o outcome, s rollout.State) {
			c.Policy = scripted.New(undistracted(replies...))
			c.Env = watched{counting{tools: true}, &o.Told}
			s = playDeciding(t, c, task, cut, m)
			for i, told := range o.Told {
				if sampled, ok := told.(content.Sampled); ok && i > 1 {
					sampled.PromptTokens = 0 // later prompts are shorter
					o.Told[i] = sampled
				}
			}
			o.Episode, o.Scores = s.Episode().Completion(), s.Scores()
			o.Reason, o.Truncated = s.Reason(), s.Truncated
			o.Steps, o.Replies = s.Steps(), s.Replies()
			return o, s
		}
		want, _ := play(deciding{decide: func(context.Context, *contexts.Compaction) (contexts.Result, error) {
			return contexts.Result{Unchanged: true}, nil
		}})
		got, s := play(deciding{decide: trim})
		require.Equal(t, want, got)
		for i, turn := range slices.Collect(s.Turns()) {
			require.True(t, slices.Equal(shown[i], turn.Prefix().From(turn.PrefixLen-len(shown[i]))), "prompt %d", i)
		}
	})
}

func TestTheContextKeepsWhatWasShownOfAReply(t *testing.T) {
	c := Config{Policy: scripted.New(undistracted("0123"+add(1), "ok")), Env: counting{tools: true}}
	s := playDeciding(t, c, rollout.Task{}, segmentsOf(8), deciding{decide: func(_ context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{Messages: c.Messages, OpenIDs: []rollout.TokenID{'x'}, Unchanged: c.Rollout.Len() > 1}, nil
	}})
	reply := s.Messages.At(1)
	require.Equal(t, slices.Concat([]rollout.TokenID{'x'}, scripted.Encode("0123" + add(1) + "<|im_end|>")[8:]), reply.Sampled)
	require.Len(t, reply.ToolCalls, 1, "its result needs the call")
	require.Len(t, rollout.Regions(s.Turns()), 2)
}

func TestARolloutThatEndsInsideItsReasoningHasNoAnswer(t *testing.T) {
	for want, decide := range map[rollout.StopReason]func(context.Context, *contexts.Compaction) (contexts.Result, error){
		rollout.StopFoldFailed: func(context.Context, *contexts.Compaction) (contexts.Result, error) {
			return contexts.Result{}, &contexts.IncompleteError{}
		},
		rollout.StopContextFull: func(_ context.Context, c *contexts.Compaction) (contexts.Result, error) {
			return contexts.Result{Messages: c.Messages, OpenIDs: slices.Repeat(c.OpenIDs, 100)}, nil
		},
	} {
		c := Config{Policy: scripted.NewWindow(undistracted("<think>It is 42, or not</think>7"), 200), Env: counting{}, MaxFoldFailures: 1}
		s := playDeciding(t, c, rollout.Task{}, segmentsOf(9), deciding{decide: decide})
		require.Equal(t, want, s.Reason())
		require.True(t, s.Truncated)
		require.Equal(t, 1, s.Len())
		reply := s.Episode().Replies[0]
		require.Empty(t, reply.Content)
		require.Contains(t, reply.Reasoning, "It")
	}
}

func TestAnEditedReplyIsRenderedAnew(t *testing.T) {
	// The template would write this call with blanks, so the prompt shows whether the sampled ids were kept.
	const odd = `<tool_call>{"name":"add","arguments":{"n":1}}</tool_call>`
	for name, c := range map[string]struct {
		edit func(*rollout.Message)
		want string
	}{
		"nothing":           {func(m *rollout.Message) { m.Sampled = slices.Clone(m.Sampled) }, "<think>hm</think>so" + odd},
		"reasoning":         {func(m *rollout.Message) { m.Reasoning = "" }, "assistant\nso\n<tool_call>"},
		"content":           {func(m *rollout.Message) { m.Content = "thus" }, "thus"},
		"the call in place": {func(m *rollout.Message) { m.ToolCalls[0].Name = "sum" }, `"name": "sum"`},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := Config{Policy: scripted.New(undistracted("<think>hm</think>so"+odd, "ok")), Env: counting{tools: true}}
			s := playDeciding(t, cfg, rollout.Task{}, contexts.Base{}, deciding{decide: func(_ context.Context, in *contexts.Compaction) (contexts.Result, error) {
				c.edit(&in.Messages[1])
				return contexts.Result{Messages: in.Messages}, nil
			}})
			require.Contains(t, string(scripted.Bytes{}.AppendBytes(nil, s.Last().Prefix().Slice())), c.want)
			require.Equal(t, "add", s.Episode().Replies[0].ToolCalls[0].Name)
		})
	}
}

func TestWhatAManagerAppendsIsAnUntrainedPartOfTheReply(t *testing.T) {
	const thought = "<think>Let me add one to the sum, or maybe two of them"
	call := add(7) + " and so on and so forth"
	ids := scripted.Encode
	for name, c := range map[string]struct {
		shown, appended string
		sum             float64
	}{
		"after the whole reply":    {shown: thought + " Stop.</think>", appended: " Stop.</think>", sum: 7},
		"after its end":            {shown: thought[15:] + " Stop.</think>", appended: " Stop.</think>", sum: 7},
		"after its beginning":      {shown: thought[:15] + " Stop.</think>", appended: "</think>", sum: 7},
		"after both of its ends":   {shown: thought[:9] + thought[15:] + " Stop.</think>", appended: " Stop.</think>", sum: 7},
		"notes that quote its end": {shown: "Notes: " + thought[15:] + ", so 4"},
		"in place of its end":      {shown: thought[:15] + "(more)"},
		"in place of its middle":   {shown: thought[:9] + "(more)" + thought[15:]},
	} {
		t.Run(name, func(t *testing.T) {
			sampled := len(ids(thought+call)) + 1
			cfg := Config{Policy: scripted.New(undistracted(thought + call)), Env: counting{tools: true}, MaxSteps: 1, MaxTokens: sampled, FinalAnswer: new(false)}
			s := playDeciding(t, cfg, rollout.Task{}, segmentsOf(len(ids(thought))), deciding{decide: func(_ context.Context, in *contexts.Compaction) (contexts.Result, error) {
				return contexts.Result{Messages: in.Messages, OpenIDs: ids(c.shown), Unchanged: in.Rollout.Len() > 1}, nil
			}})
			require.Equal(t, 3, s.Len())
			require.Equal(t, ids(thought+c.appended+call+"<|im_end|>"), s.Episode().Replies[0].Sampled)
			require.Equal(t, ids(c.shown+call+"<|im_end|>"), s.Messages.At(1).Sampled)
			require.Equal(t, sampled, s.Generated())
			require.Equal(t, c.sum, reward(t, s))
		})
	}
}

func TestAPartOfALoopIsNotAppended(t *testing.T) {
	reply := strings.Repeat("one two three ", 9)
	require.Equal(t, -1, endOfReply(reply[:60], reply))
	require.Equal(t, len(reply)-5, endOfReply(reply[5:]+"Stop.", reply))
}
