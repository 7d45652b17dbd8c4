package agent

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/parser"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// writer is a policy that writes one text, from wherever a prompt has left it. As vLLM does, it stops at a stop string
// in the text of one request. Each request has weights of its own. Its id "~" reads "><".
type writer struct {
	*scripted.Policy
	text         string
	ignoresStops bool
	window       int
	asked        []rollout.SamplingParams
}

func (w *writer) decode(ids []rollout.TokenID) (text string, ends []int) {
	for _, id := range ids {
		text += strings.ReplaceAll(string(scripted.Bytes{}.AppendBytes(nil, []rollout.TokenID{id})), "~", "><")
		ends = append(ends, len(text))
	}
	return text, ends
}

func (w *writer) Abilities() policy.Abilities {
	a := w.Policy.Abilities()
	a.Decode = w.decode
	return a
}

func (w *writer) Generate(_ context.Context, p policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	prompt := scripted.Call{Prompt: p}.Text()
	written := prompt[strings.LastIndex(prompt, "assistant\n")+len("assistant\n"):]
	if w.window > 0 && len(written) >= w.window {
		return rollout.Completion{}, &policy.Error{Kind: policy.KindRefused, Err: policy.ErrContextFull}
	}
	w.asked = append(w.asked, sp)
	c := rollout.Completion{Finish: rollout.FinishLength, Matched: -1, Exact: true}
	for _, id := range append(scripted.Encode(w.text[len(written):]), scripted.IMEnd) {
		c.Tokens = append(c.Tokens, id)
		c.Logprobs = append(c.Logprobs, scripted.Logprob(id))
		text, _ := w.decode(c.Tokens)
		if id == scripted.IMEnd {
			c.Finish, c.Matched = rollout.FinishStop, id
		} else if !w.ignoresStops && slices.ContainsFunc(sp.StopStrings, func(s string) bool { return strings.Contains(text, s) }) {
			c.Finish = rollout.FinishStop
		}
		if c.Finish == rollout.FinishStop || len(c.Tokens) == sp.MaxTokens {
			break
		}
	}
	c.Versions = []rollout.VersionSpan{{Version: rollout.PolicyVersion(rune('a' + len(w.asked) - 1)), End: len(c.Tokens)}}
	if len(sp.Arrays) > 0 {
		// The row of a position is that position.
		rows := rollout.Array{Name: sp.Arrays[0], Type: rollout.Uint8, Prompt: true, Start: sp.ArraysFrom, Shape: []int{1}}
		for at := sp.ArraysFrom; at < p.Tokens.Len()+len(c.Tokens)-1; at++ {
			rows.Data = append(rows.Data, byte(at))
		}
		c.Arrays = rollout.Arrays{rows}
	}
	return c, nil
}

func newWriter(text string) *writer { return &writer{Policy: scripted.New(nil), text: text} }

// takeTurn lets w reply to a question, after a prefill.
func takeTurn(t *testing.T, w *writer, r Request, prefill string) *Taken {
	t.Helper()
	var err error
	r.Prompt, err = w.Prepare([]rollout.Message{rollout.User("?")}, nil)
	require.NoError(t, err)
	r.Prompt.Tokens = r.Prompt.Tokens.Append(scripted.Encode(prefill)...)
	r.Prompt.Prefill = len(prefill)
	taken, err := newAgent(t, Config{Policy: w, Arrays: []string{rollout.ArrayRoutedExperts}}).Take(t.Context(), &Expansion{}, &r)
	require.NoError(t, err)
	return taken
}

func TestAReplyEndsAtItsStopString(t *testing.T) {
	for _, c := range []struct {
		name, text, prefill string
		stops               []string
		keep                bool
		// ids is the text of the ids of the turn, and requests is how many a server that stops needs for them.
		ids, content string
		requests     int
	}{
		{name: "plain", text: "f()\n</code> on", stops: []string{"</code>"}, ids: "f()\n</code>", content: "f()\n", requests: 1},
		{name: "kept in the text", text: "f()</code> on", stops: []string{"</code>"}, keep: true, ids: "f()</code>", content: "f()</code>", requests: 1},
		{name: "an id reaches beyond it", text: "x</a~b> on", stops: []string{"</a>"}, keep: true, ids: "x</a~", content: "x</a>", requests: 1},
		{name: "it begins within an id", text: "<a~/a> on", stops: []string{"</a>"}, ids: "<a~/a>", content: "<a>", requests: 1},
		{name: "the second of two", text: "a STOP b END", stops: []string{"END", "STOP"}, ids: "a STOP", content: "a ", requests: 1},
		{name: "not in the reasoning", text: "<think>a;b;c;d;</think>e; on", stops: []string{";"}, ids: "<think>a;b;c;d;</think>e;", content: "e", requests: 3},
		{name: "not in the line breaks after it", text: "<think>a</think>\n\nb\n\nc", stops: []string{"\n\n"}, ids: "<think>a</think>\n\nb\n\n", content: "b", requests: 2},
		{name: "beginning in those line breaks", text: "<think>a</think>\n\nQ: b", stops: []string{"\nQ:"}, ids: "<think>a</think>\n\nQ:", requests: 1},
		{name: "over the seam of two requests", text: "<think>a</think>\n\nQ: b", stops: []string{"\n\n", "\nQ:"}, ids: "<think>a</think>\n\nQ:", requests: 2},
		{name: "not in reasoning that a prefill opens", prefill: "<think>", text: "<think>a;</think>b;c", stops: []string{";"}, ids: "a;</think>b;", content: "b", requests: 3},
		{name: "not in a prefill", prefill: "ab a", text: "ab ab ab c", stops: []string{"ab"}, ids: "b ab", content: "ab ab ", requests: 1},
	} {
		for _, server := range []string{"stops", "goes on"} {
			t.Run(c.name+"/the server "+server, func(t *testing.T) {
				w := newWriter(c.text)
				w.ignoresStops = server == "goes on"
				got := takeTurn(t, w, Request{Stop: c.stops, KeepStop: c.keep, KeepBlanks: true}, c.prefill)
				turn := got.Turn
				want := scripted.Encode(c.ids)
				require.Equal(t, want, turn.Sampled())
				require.Equal(t, c.content, got.AsSampled)
				require.Equal(t, strings.TrimSpace(c.content), got.Message.Content)
				require.Contains(t, c.stops, got.Stop)
				require.Equal(t, rollout.FinishStop, turn.Finish)
				require.EqualValues(t, -1, turn.Matched)
				require.Len(t, turn.Logprobs, len(want))
				for i, id := range want {
					require.Equal(t, scripted.Logprob(id), turn.Logprobs[i])
				}
				require.Equal(t, len(want), turn.Versions[len(turn.Versions)-1].End)
				rows, _ := turn.Arrays.Whole(rollout.ArrayRoutedExperts, turn.Context.Len())
				for at, row := range rows.Data {
					require.Equal(t, byte(at), row)
				}
				if w.ignoresStops {
					require.Equal(t, len(c.text)+1-len(c.prefill)-len(want), got.Dropped)
				} else {
					require.Len(t, w.asked, c.requests)
				}
			})
		}
	}
}

func TestAReplyGoesOnAfterAStopStringInItsReasoning(t *testing.T) {
	const text = "<think>a;b</think>c"
	t.Run("to its end", func(t *testing.T) {
		w := newWriter(text)
		got := takeTurn(t, w, Request{Stop: []string{";", "|"}, MaxTokens: 100}, "")
		require.Equal(t, append(scripted.Encode(text), scripted.IMEnd), got.Turn.Sampled())
		require.Empty(t, got.Stop, `"|" is only in the text of the stop id`)
		require.Equal(t, []rollout.VersionSpan{{Version: "a", End: 9}, {Version: "b", Start: 9, End: 18}, {Version: "c", Start: 18, End: 20}}, got.Turn.Versions)
		seeds := map[int64]bool{}
		var limits []int
		for _, sp := range w.asked {
			seeds[sp.Seed] = true
			limits = append(limits, sp.MaxTokens)
		}
		require.Len(t, seeds, 3)
		require.Equal(t, []int{100, 91, 82}, limits)
	})
	for _, c := range []struct {
		name              string
		maxTokens, window int
	}{{"unless it has reached its limit", 9, 0}, {"unless it has filled the window", 100, 9}} {
		t.Run(c.name, func(t *testing.T) {
			w := newWriter(text)
			w.window = c.window
			got := takeTurn(t, w, Request{Stop: []string{";"}, MaxTokens: c.maxTokens}, "")
			require.Equal(t, scripted.Encode("<think>a;"), got.Turn.Sampled())
			require.Equal(t, rollout.FinishLength, got.Turn.Finish)
		})
	}
}

func TestAStopStringDoesNotCountInTheAnalysisOfHarmony(t *testing.T) {
	harmony, ok := parser.Named("harmony")
	require.True(t, ok)
	w := newWriter("<|channel|>analysis<|message|>a;b<|end|><|start|>assistant<|channel|>final<|message|>c;d")
	s := playTask(t, newAgent(t, Config{Policy: w, Env: counting{}, Parser: harmony.New(), Stop: []string{";"}}))
	require.Equal(t, rollout.Text{Content: "c;"}, s.Last().Transition.Action)
}

func TestTheLoopStopsAtItsStopStrings(t *testing.T) {
	const answer = "<answer>5</answer>"
	t.Run("the environment gets the string, and what follows is counted", func(t *testing.T) {
		s := playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say(answer + " on")), Stop: []string{"</answer>"}}))
		require.Equal(t, rollout.Text{Content: answer}, s.Last().Transition.Action)
		require.Equal(t, len(answer), s.Generated())
		require.Equal(t, 4, s.Counts["tokens.after_stop"])
		require.False(t, s.Truncated)
	})
	for _, c := range []struct{ name, text, want string }{
		{"a string of blanks is trimmed", " Lima\nPeru", "Lima"},
		{"an indented line keeps it", "    a = 1\n    b = 2", "    a = 1\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say(c.text)), Stop: []string{"\n"}}))
			require.Equal(t, rollout.Text{Content: c.want}, s.Last().Transition.Action)
		})
	}
	t.Run("a call that it closes runs, and the row goes on", func(t *testing.T) {
		s := playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say(add(2)+add(3), "two")), Stop: []string{"</tool_call>"}}))
		require.Equal(t, 2.0, reward(t, s))
		require.Len(t, rollout.Regions(s.Turns()), 1)
		require.Contains(t, scripted.Call{Prompt: policy.Prompt{Tokens: s.Last().Prefix()}}.Text(), add(2)+"<|im_end|>")
	})
	t.Run("over two segments, and not in their reasoning", func(t *testing.T) {
		segments := contexts.Segments{Tokens: 5}
		const reply = "<think></answer></think>" + answer
		s := playTask(t, newAgent(t, Config{Policy: newWriter(reply + " and on"), Env: counting{}, Context: segments, Stop: []string{"</answer>"}}))
		require.Equal(t, len(reply), s.Generated())
		last := s.Last().Transition.Action.(rollout.TokenChunk)
		require.True(t, last.Final)
		require.Equal(t, answer, last.Reply)
	})
	t.Run("but a fold does not", func(t *testing.T) {
		a := newAgent(t, Config{Policy: scripted.New(scripted.Say(answer + " on")), Stop: []string{"</answer>"}})
		fold, err := a.Derive(counting{}, contexts.Derivation{})
		require.NoError(t, err)
		require.Equal(t, rollout.Text{Content: answer + " on"}, playTask(t, fold.(*Agent)).Last().Transition.Action)
	})
}
