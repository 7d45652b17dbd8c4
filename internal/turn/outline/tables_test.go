package outline

import (
	"encoding/json"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func encode(text string) (ids []rollout.TokenID) {
	for _, b := range []byte(text) {
		ids = append(ids, rollout.TokenID(b))
	}
	return ids
}

// after returns a reply that was sampled after a prompt.
func after(prompt, text string) *rollout.Turn {
	t := reply(text)
	t.Context = rollout.NewTokens(encode(prompt + text)...)
	t.PrefixLen = len(prompt)
	t.Reply.Sampled = encode(text)
	return t
}

// changed returns t after an edit.
func changed(t *rollout.Turn, edit func(*rollout.Turn)) *rollout.Turn {
	edit(t)
	return t
}

func unused(t *rollout.Turn, why rollout.UnusedReason) *rollout.Turn {
	t.Conversation = &rollout.Conversation{Unused: string(why)}
	return t
}

func outlineOf(s *rollout.State) *Outline { return (&Writer{Text: decode}).Of(s, Whole{}) }

func contents(o *Outline) (texts []string) {
	for _, piece := range o.Messages {
		texts = append(texts, piece.Message.Content)
	}
	return texts
}

// The rules are those of Episode.tokens and Episode.question_tokens in docs/reference/python.md.
func TestLengthOf(t *testing.T) {
	question := func(text string) *rollout.Turn { return fold(text, rollout.NotesNotKept) }
	for name, c := range map[string]struct {
		turns []*rollout.Turn
		want  Length
	}{
		"a prompt does not count":      {[]*rollout.Turn{after("task", "go"), after("taskgook", "end")}, Length{Tokens: 5}},
		"notes count":                  {[]*rollout.Turn{reply("go"), fold("notes", rollout.NotesKept)}, Length{7, [][]int{{5}}}},
		"an untrained question counts": {[]*rollout.Turn{reply("go"), unused(question("why"), rollout.UnusedUntrained)}, Length{5, [][]int{{3}}}},
		"an opponent does not count":   {[]*rollout.Turn{reply("go"), unused(reply("check"), rollout.UnusedUntrained)}, Length{Tokens: 2}},
		"a reply begins a new list":    {[]*rollout.Turn{question("a"), reply("go"), question("bb")}, Length{5, [][]int{{1}, {2}}}},
		"a lost reply begins no list": {
			[]*rollout.Turn{question("a"), unused(reply("go"), rollout.UnusedUndelivered), question("bb")}, Length{3, [][]int{{1, 2}}},
		},
		"the turns of sub-agents alternate": {
			[]*rollout.Turn{question("a"), subAgent("bb", -1), subAgent("ccc", -2), subAgent("dddd", -2), subAgent("eeeeee", -1)},
			Length{16, [][]int{{1, 8, 7}}},
		},
		"a later sub-agent has the same number": {[]*rollout.Turn{subAgent("a", -1), reply("go"), subAgent("bb", -1)}, Length{5, [][]int{{1}, {2}}}},
	} {
		assert.Equal(t, c.want, LengthOf(stateOf(c.turns...)), name)
	}
}

func TestPlacesOfMessages(t *testing.T) {
	ok, more := rollout.User("ok"), rollout.User("more")
	told := func(t *rollout.Turn) { t.Before = []rollout.Message{rollout.User("answer now")} }
	started := func(given []*rollout.Turn, sampled ...*rollout.Turn) *rollout.State {
		return new(stateOf(given...).AsGiven().WithTurn(sampled...))
	}
	for name, c := range map[string]struct {
		state          *rollout.State
		messages       []string
		prompt, answer int
		turns          []int
	}{
		"observations": {
			stateOf(reply("a", ok, more), reply("b", ok)),
			[]string{"task", "a", "ok", "more", "b", "ok"}, 1, 4, []int{1, 4},
		},
		"a request before a reply": {
			stateOf(reply("a", ok), changed(reply("b"), told)),
			[]string{"task", "a", "ok", "answer now", "b"}, 1, 4, []int{1, 4},
		},
		"a request before the first reply": {
			stateOf(changed(reply("a"), told)),
			[]string{"task", "answer now", "a"}, 1, 2, []int{2},
		},
		"given replies are part of the prompt": {
			started([]*rollout.Turn{reply("a", ok), reply("b", ok, more)}, reply("c")),
			[]string{"task", "a", "ok", "b", "ok", "more", "c"}, 6, 6, []int{1, 3, 6},
		},
		"a sub-agent has the last word": {
			stateOf(reply("a", ok), subAgent("submit", -1)),
			[]string{"task", "a", "ok", "submit"}, 1, 3, []int{1, 3},
		},
		"another agent stands aside": {
			stateOf(reply("a"), changed(reply("helper", ok), func(t *rollout.Turn) { t.Agent = "1" }), reply("b")),
			[]string{"task", "a", "b", "helper", "ok"}, 1, 2, []int{1, 3, 2},
		},
	} {
		o := outlineOf(c.state)
		var turns []int
		for _, turn := range o.Turns {
			turns = append(turns, turn.At)
		}
		assert.Equal(t, c.messages, contents(o), name)
		assert.Equal(t, c.prompt, o.Prompt, name)
		assert.Equal(t, c.answer, o.Answer, name)
		assert.Equal(t, c.turns, turns, name)
	}
}

func TestAnExtendedReplyHasNoMessageOfItsOwn(t *testing.T) {
	first, second := reply("Li"), reply("Lima")
	main := rollout.Episode{Prompt: []rollout.Message{rollout.User("task")}, Replies: []rollout.Reply{
		{Message: *first.Reply, Turns: []*rollout.Turn{first}, Extended: true},
		{Message: *second.Reply, Turns: []*rollout.Turn{second}, At: 1},
	}}
	o := (&Writer{Text: decode}).OfReplies(stateOf(first, second), main, main.Replies, Whole{})
	assert.Equal(t, []string{"task", "Lima", "Li"}, contents(o))
	assert.Equal(t, 1, o.Answer)
	assert.Equal(t, 1, o.Aside)
}

func TestOnlyTheLastReplyOfAPlainCompletionLosesItsBlanks(t *testing.T) {
	for plain, want := range map[bool][]string{
		true:  {"task", " a ", "ok", "Lima", " ok "},
		false: {"task", " a ", "ok", " Lima\n", " ok "},
	} {
		mark := func(t *rollout.Turn) { t.Conversation = &rollout.Conversation{Plain: plain} }
		s := stateOf(changed(reply(" a ", rollout.User("ok")), mark), changed(reply(" Lima\n", rollout.User(" ok ")), mark))
		assert.Equal(t, want, contents(outlineOf(s)), "plain: %t", plain)
	}
}

func TestNotesBeforeTheFirstReply(t *testing.T) {
	version := func(n int) func(*rollout.Turn) { return func(t *rollout.Turn) { t.ContextVersion = n } }
	unmarked := func(text string, n int) *rollout.Turn { return changed(fold(text, rollout.NotesUnmarked), version(n)) }
	rejected := changed(unmarked("bad", 0), func(t *rollout.Turn) { t.Accepted = false })
	unrecorded := changed(unmarked("", 0), func(t *rollout.Turn) { t.Reply = nil })
	for name, c := range map[string]struct {
		state *rollout.State
		notes []string
		folds int
	}{
		"a document in pieces": {stateOf(unmarked("draft", 0), unmarked("a", 0), unmarked("b", 1), reply("go")), []string{"a", "b"}, 2},
		"rejected notes":       {stateOf(rejected, reply("go")), nil, 0},
		"no recorded reply":    {stateOf(unrecorded, reply("go")), nil, 1},
		"after a given reply":  {new(stateOf(reply("go")).AsGiven().WithTurn(unmarked("a", 0))), []string{"a"}, 1},
	} {
		o := outlineOf(c.state)
		assert.Equal(t, c.notes, o.Notes, name)
		assert.Equal(t, c.folds, o.Folds, name)
	}
}

func TestARewriteWithoutNotesCountsAsAFold(t *testing.T) {
	s := stateOf(reply("go"))
	s.Rewrites = s.Rewrites.Append(rollout.Rewrite{}, rollout.Rewrite{})
	assert.Equal(t, 2, Folds(s))
}

func TestGiven(t *testing.T) {
	// written returns a segment whose prompt has a text that the policy has not sampled. begun counts the ids of the
	// reply in that prompt.
	written := func(prompt string, begun int, text string) *rollout.Turn {
		t := after(prompt, text)
		t.UnbrokenPrompt = new(t.Prefix())
		t.Begun = begun
		return t
	}
	for name, c := range map[string]struct {
		// whole has the ids of the message.
		whole string
		turns []*rollout.Turn
		want  string
	}{
		"all is sampled":               {"ab", []*rollout.Turn{after("Q:", "ab")}, ""},
		"a prefill":                    {"So ab", []*rollout.Turn{after("Q:So ", "ab")}, "So "},
		"only a prefill":               {"So ", []*rollout.Turn{after("Q:So ", "")}, "So "},
		"a token closes the message":   {"ab$", []*rollout.Turn{after("Q:", "ab")}, ""},
		"a message without ids":        {"", []*rollout.Turn{after("Q:", "ab")}, ""},
		"segments":                     {"abcd", []*rollout.Turn{after("Q:", "ab"), after("Q:ab", "cd")}, ""},
		"a text between segments":      {"abWaitcd", []*rollout.Turn{after("Q:", "ab"), written("Q:abWait", 6, "cd")}, "Wait"},
		"a text in place of the end":   {"aWaitcd", []*rollout.Turn{after("Q:", "ab"), written("Q:aWait", 5, "cd")}, "Wait"},
		"the end is cut, without text": {"acd", []*rollout.Turn{after("Q:", "ab"), written("Q:a", 1, "cd")}, ""},
		"a prefill and two texts": {
			"So aXbYc", []*rollout.Turn{after("Q:So ", "a"), written("Q:So aX", 2, "b"), written("Q:So aXbY", 4, "c")}, "So XY",
		},
	} {
		r := rollout.Reply{Sampled: encode(c.whole), Turns: c.turns}
		assert.Equal(t, c.want, Given(&r, decode), name)
	}
}

func TestAGivenReplyHasNoSampledText(t *testing.T) {
	withIDs := changed(after("task", "<t>4"), func(t *rollout.Turn) { t.Reply.Content = "4" })
	withIDs.Transition.Reward = new(0.5)
	o := outlineOf(new(stateOf(withIDs, reply("5")).AsGiven()))
	assert.Equal(t, []Turn{{At: 1, Text: []string{""}, Given: "<t>4", Reward: 0.5}, {At: 2, Text: []string{""}, Given: "5"}}, o.Turns)
}

func TestATurnAddsUpItsSegments(t *testing.T) {
	first, second := after("Q:", "<t>"), after("Q:<t>", "ab")
	first.Finish = rollout.FinishLength
	first.Logprobs = []float32{0, 0, 0}
	first.Transition.Reward = new(0.25)
	first.Conversation = &rollout.Conversation{Name: "solver"}
	second.Reply = new(rollout.Assistant("ab"))
	second.Transition.Reward = new(-1.0)
	assert.Equal(t, []Turn{{
		At: 1, Agent: "solver", Reward: -0.75, Text: []string{"", "<t>", ""},
		Segments: []Segment{
			{Characters: 3, PromptTokens: 2, Tokens: 3, Logprobs: make([]byte, 12)},
			{Characters: 2, PromptTokens: 5, Tokens: 2, Logprobs: []byte{}, NoLogprobs: true},
		},
	}}, outlineOf(stateOf(first, second)).Turns)
}

// A tokenizer can drop the blank at the beginning of a text, as SentencePiece does.
func TestSegmentsThatDoNotAddUpKeepTheirTexts(t *testing.T) {
	w := Writer{Text: func(ids []rollout.TokenID) string {
		if ids[0] == ' ' {
			ids = ids[1:]
		}
		return decode(ids)
	}}
	got := make([]Segment, 2)
	assert.Equal(t, "a b", w.divide([]*rollout.Turn{reply("a"), reply(" b")}, got))
	assert.Equal(t, []Segment{{Text: new("a")}, {Text: new("b")}}, got)
}

func TestASplitCharacterIsKnownBeforeAWholeSegment(t *testing.T) {
	got := make([]Segment, 3)
	(&Writer{Text: decode}).divide([]*rollout.Turn{reply("\xc3"), reply("\xa9"), reply("a")}, got)
	assert.Equal(t, []Segment{{Text: new("\xc3")}, {Text: new("\xa9")}, {Text: new("a")}}, got)
}

func TestATextThatLacksItsReasoningStaysWhole(t *testing.T) {
	for _, reasoning := range []string{"other", "\xa9"} {
		assert.Equal(t, []string{"éa"}, around("éa", &rollout.Message{Reasoning: reasoning}), "%q", reasoning)
	}
}

func TestARewardThatHasFailedTheRolloutIsZero(t *testing.T) {
	for _, c := range []struct{ reward, want float64 }{
		{-rollout.MaxReward, -rollout.MaxReward}, {-2 * rollout.MaxReward, 0}, {math.Inf(1), 0}, {math.NaN(), 0},
	} {
		turn := reply("go")
		turn.Transition.Reward = &c.reward
		assert.Equal(t, c.want, outlineOf(stateOf(turn)).Turns[0].Reward, c.reward)
	}
}

func TestArgumentsBecomeTexts(t *testing.T) {
	calls := []rollout.ToolCall{{Name: "add", Arguments: json.RawMessage(`{"n": oops`)}}
	m := rollout.Message{Role: rollout.RoleAssistant, ToolCalls: slices.Clone(calls)}
	got, err := json.Marshal(Literal(m).Message.ToolCalls)
	require.NoError(t, err)
	assert.JSONEq(t, `[{"name": "add", "arguments": "{\"n\": oops"}]`, string(got))
	assert.Equal(t, calls, m.ToolCalls, "the rollout keeps its own calls")
}

func TestAHintBeforeTheFirstReplyIsPartOfThePrompt(t *testing.T) {
	hint := &rollout.Hint{Say: []rollout.Message{rollout.User("tip")}}
	first := reply("a")
	first.Before = hint.Say
	s := stateOf(first)
	s.Hint = hint
	o := outlineOf(s)
	assert.Equal(t, []string{"task", "tip", "a"}, contents(o))
	assert.Equal(t, 2, o.Prompt)
	assert.Equal(t, 2, o.Answer)
}
