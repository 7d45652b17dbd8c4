package rollout_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

// chat reads messages such as "u:task | A:look | t:door". The letter is the first of the role. A is a reply that
// was sampled, and a is a message of the assistant that a program has written or edited.
func chat(text string) (messages []rollout.Message) {
	roles := map[string]rollout.Role{"s": "system", "u": "user", "t": "tool", "a": "assistant", "A": "assistant"}
	for field := range strings.SplitSeq(text, " | ") {
		letter, content, _ := strings.Cut(field, ":")
		m := rollout.Message{Role: roles[letter], Content: content}
		if letter == "A" {
			m.Sampled = encode(content)
		}
		messages = append(messages, m)
	}
	return messages
}

// drawChat is the reverse of chat, with a for each message of the assistant.
func drawChat(messages []rollout.Message) string {
	var fields []string
	for _, m := range messages {
		fields = append(fields, string(m.Role[:1])+":"+m.Content)
	}
	return strings.Join(fields, " | ")
}

func observes(text string) edit {
	return func(t *rollout.Turn) { t.Transition.Observations = chat(text) }
}

func TestTheEpisodeOfTheAgentsLoop(t *testing.T) {
	start := rollout.NewState(rollout.Task{}, chat("s:rules | u:task"), nil, nil)
	looked := start.WithMessages(chat("A:A | t:door")...).WithTurn(turn("q", "A", observes("t:door")))
	folded := looked.WithTurn(turn("r", "N", fold)).Rewritten(chat("s:rules | u:task | u:N"))
	urged := func(t *rollout.Turn) { t.Before = chat("u:answer now") }
	afterA := func(t *rollout.Turn) { t.Reply.Earlier = new(rollout.Assistant("A")) }
	for _, c := range []struct {
		name  string
		state rollout.State
		want  string
	}{
		{"no reply", start, ""},
		{"the observation after the last reply", looked, "a:A | t:door"},
		{"a fold removes nothing", folded.WithTurn(turn("qn", "B", version(1))), "a:A | t:door | a:B"},
		{"notes are no observation", folded, "a:A | t:door"},
		{"notes before the first reply", start.WithTurn(turn("r", "N", fold), turn("qn", "B")), "a:B"},
		{"a given turn", looked.AsGiven().WithTurn(turn("qAo", "B")), "a:A | t:door | a:B"},
		{"a final answer", looked.WithTurn(turn("qAo", "B", urged)), "a:A | t:door | u:answer now | a:B"},
		{"no room for it", folded.WithMessages(rollout.User("answer now")), "a:A | t:door | u:answer now"},
		{"segments", start.WithTurn(turn("q", "A", segment), turn("qA", "B", afterA, observes("t:x"))), "a:AB | t:x"},
	} {
		t.Run(c.name, func(t *testing.T) {
			episode := c.state.Episode().Main()
			assert.Equal(t, "s:rules | u:task", drawChat(episode.Prompt))
			assert.Equal(t, c.want, drawChat(episode.Completion()))
		})
	}
}

func TestReasoningIsNoAnswerWhenALimitEndsAReply(t *testing.T) {
	for _, c := range []struct{ name, sampled, reasoning, answer string }{
		{"in the reasoning", "<think>maybe 42", "maybe 42", ""},
		{"in the answer", "<think>maybe 42</think>It is", "maybe 42", "It is"},
	} {
		soFar := rollout.TokenChunk{Final: true, Reply: c.answer, Reasoning: c.reasoning}
		s := settled(logOf(turn("q", c.sampled, segment)), rollout.Transition{Action: soFar})
		want := rollout.Message{Role: rollout.RoleAssistant, Content: c.answer, Reasoning: c.reasoning}
		assert.Equal(t, []rollout.Message{want}, s.Episode().Completion(), c.name)
	}
	whole := settled(logOf(turn("q", "42")), rollout.Transition{})
	assert.Equal(t, "a:42", drawChat(whole.Episode().Completion()), "a limit after a whole reply")
}

func TestSegmentsJoinInTheirOrder(t *testing.T) {
	calls := []rollout.ToolCall{{Name: "look"}, {Name: "go"}}
	first := rollout.Message{Reasoning: "r", Content: "a", ToolCalls: calls[:1], Sampled: encode("ra")}
	second := rollout.Message{Reasoning: "s", Content: "b", ToolCalls: calls[1:], Sampled: encode("sb")}
	second.Earlier = &first
	want := rollout.Message{Reasoning: "rs", Content: "ab", ToolCalls: calls, Sampled: encode("rasb")}
	s := rollout.State{}.WithMessages(second)
	assert.Equal(t, want, s.WithMessages(rollout.User("on")).Messages.At(0))
	before, _ := s.Rewritten(nil).Conversation(0)
	assert.Equal(t, want, before.At(0))
}

// request returns the turn of a program. The last message is the reply.
func request(text string, edits ...edit) *rollout.Turn {
	messages := chat(text)
	t := turn("q", messages[len(messages)-1].Content, edits...)
	t.Reply = nil
	own := rollout.Conversation{}
	if t.Conversation != nil {
		own = *t.Conversation
	}
	own.Messages = own.Messages.Append(messages...)
	t.Conversation = &own
	return t
}

// prefill makes the first n letters of a reply a part of its prompt.
func prefill(n int) edit { return func(t *rollout.Turn) { t.PrefixLen += n } }

func TestTheEpisodeOfAProgram(t *testing.T) {
	var (
		first     = request("u:task | A:look")
		second    = request("u:task | A:look | u:door | A:open")
		summed    = request("u:task | A:look | u:door | u:sum up | A:NOTES", fold)
		retold    = request("s:sum up | u:you looked | A:NOTES", fold)
		lost      = within(rollout.Conversation{Unused: "undelivered"})
		twoSteps  = "a:look | u:door | a:open"
		thirdStep = twoSteps + " | u:hall | a:go"
	)
	for _, c := range []struct {
		name  string
		later turns
		want  string
	}{
		{"it appends", turns{second}, twoSteps},
		{"it masks", turns{second, request("u:task | A:look | u:gone | A:open | u:hall | A:go")}, thirdStep},
		{"it drops old turns", turns{second, request("u:task | A:open | u:hall | A:go")}, thirdStep},
		{
			"an observation comes again",
			turns{second, request("u:task | A:open | u:door | A:go")}, twoSteps + " | u:door | a:go",
		},
		{"it edits a reply", turns{request("u:task | a:LOOK | u:door | A:open")}, twoSteps},
		{
			"it edits a reply and adds a plan",
			turns{request("u:task | a:LOOK | u:door | a:plan | A:open")}, "a:look | u:door | a:plan | a:open",
		},
		{"it writes behind the reply", turns{request("u:task | a:look door | A:open")}, twoSteps},
		{"its history is one message", turns{request("u:task look door | A:open")}, twoSteps},
		{"it keeps no history", turns{request("u:door | A:open"), request("u:hall | A:go")}, thirdStep},
		{"it repeats only the task", turns{request("u:task | u:door | A:open")}, twoSteps},
		{"a step shows the same again", turns{request("u:task | A:open")}, "a:look | u:task | a:open"},
		{"it goes back", turns{second, request("u:task | A:look | u:door | A:go")}, twoSteps + " | a:go"},
		{"it begins again", turns{second, request("u:task | A:go")}, twoSteps + " | a:go"},
		{"a reply is the next prefill", turns{request("u:task | A:look up", prefill(4))}, "a:look up"},
		{"another prefill", turns{request("u:door | A:open", prefill(2))}, twoSteps},
		{"it repeats a reply without a prefill", turns{request("u:door | A:look")}, "a:look | u:door | a:look"},
		{
			"the prefill of a later step equals a reply",
			turns{request("u:task | A:look | u:door | A:look up", prefill(4))}, "a:look | u:door | a:look up",
		},
		{"an observation quotes the reply", turns{request("u:no look here | A:go")}, "a:look | u:no look here | a:go"},
		{"an observation begins as before", turns{request("u:task two | A:go")}, "a:look | u:task two | a:go"},
		{
			"it drops the replies and shows the same again",
			turns{second, request("u:task | u:door | A:go")}, twoSteps + " | u:door | a:go",
		},
		{"an observation equals the reply", turns{request("u:look | A:go")}, "a:look | u:look | a:go"},
		{
			"it drops the task and edits an old reply",
			turns{second, request("u:gist | a:plan | u:ok | a:LOOK | u:door | A:open | u:hall | A:go")}, thirdStep,
		},
		{"it never got a reply", turns{second, request("u:task | A:lost", lost)}, twoSteps},

		{"the request for notes shows the news", turns{summed, request("u:NOTES | u:go on | A:open")}, twoSteps},
		{
			"the request for notes ends with a result",
			turns{request("u:task | A:look | t:door | A:NOTES", fold), request("u:NOTES | A:open")},
			"a:look | t:door | a:open",
		},
		{"the news follow the notes", turns{retold, request("u:task | u:So far NOTES | u:door | A:open")}, twoSteps},
		{"the notes follow the news", turns{retold, request("u:task | A:look | u:door | u:NOTES | A:open")}, twoSteps},
		{
			"a second request for notes shows no news",
			turns{summed, request("u:task | A:look | u:door | u:sum up | A:NOTES | u:shorter | A:N", fold)},
			"a:look | u:door",
		},
		{"the task after notes is no news", turns{retold, request("u:task | u:NOTES | A:open")}, "a:look | a:open"},
		{
			"the news quote the notes",
			turns{request("u:sum up | A:do", fold), request("u:Notes do | A:look | u:door | A:open")}, twoSteps,
		},
		{
			"the task and the news quote the notes",
			turns{request("u:sum up | A:ask", fold), request("u:task | u:Notes ask | u:mask | A:open")},
			"a:look | u:mask | a:open",
		},
		{
			"a result is never the notes",
			turns{retold, request("u:gist | A:look | t:NOTES.md | A:open")}, "a:look | t:NOTES.md | a:open",
		},
		{"the notes are in other words", turns{retold, request("u:task | u:gist | A:open")}, "a:look | a:open"},
		{"other words before the reply", turns{retold, request("u:gist | A:look | u:door | A:open")}, twoSteps},
		{
			"the notes quote the news",
			turns{request("u:sum up | A:door", fold), request("u:task | A:look | u:door | u:Saw door | A:open")},
			twoSteps,
		},
		{
			"it shows a part of the notes",
			turns{
				request("u:sum up | A:a long preface\n<summary>o\nNOTES</summary>", fold),
				request("u:door | u:NOTES | A:open"),
			},
			twoSteps,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			episode := logOf(first).WithTurn(c.later...).Episode()
			assert.Equal(t, "u:task", drawChat(episode.Prompt))
			assert.Equal(t, c.want, drawChat(episode.Completion()))
		})
	}
	assert.Equal(t, []string{"NOTES"}, logOf(first, summed).Episode().Replies[0].Notes)
}

func TestThePromptOfAProgram(t *testing.T) {
	for _, c := range []struct{ name, request, prompt, completion string }{
		{"an example belongs to it", "u:1+1 | a:2 | u:2+2 | A:4", "u:1+1 | a:2 | u:2+2", "a:4"},
		{"another agent's reply does not", "u:1+1 | A:2 | u:2+2 | A:4", "u:1+1", "a:2 | u:2+2 | a:4"},
	} {
		episode := logOf(request(c.request)).Episode()
		assert.Equal(t, c.prompt, drawChat(episode.Prompt), c.name)
		assert.Equal(t, c.completion, drawChat(episode.Completion()), c.name)
	}
}

func TestTheEpisodeOfSeveralAgents(t *testing.T) {
	type place = rollout.Conversation
	// The log has the turns row by row, and Round has their order in time.
	s := logOf(
		request("u:task | A:ask", within(place{Name: "lead", Thread: 2, Round: 2})),
		request("u:task | A:ask | t:found | A:42", within(place{Name: "lead", Thread: 2, Round: 4})),
		request("u:plan it | A:plan", subagent, within(place{Name: "planner", Thread: 1, Round: 1})),
		request("u:find it | A:found", subagent, within(place{Name: "finder", Thread: 3, Round: 3, Aside: true})),
		request("u:rate | A:good", subagent, within(place{Name: "critic", Thread: 2, Round: 5, Unused: "untrained"})),
		request("u:task | A:41", within(place{Name: "lead", Thread: 2, Round: 3, Unused: "superseded"})),
	)
	type reply struct {
		agent, text string
		number, at  int
	}
	var replies []reply
	for _, r := range s.Episode().Replies {
		replies = append(replies, reply{r.Agent, r.Content, r.Number, r.At})
	}
	assert.Equal(t, []reply{
		{"planner", "plan", 0, 2},
		{"lead", "ask", 1, 0},
		{"finder", "found", -1, 3},
		{"lead", "42", 2, 1},
		{"critic", "good", -1, 4},
	}, replies)

	draw := func(e rollout.Episode) string { return drawChat(e.Prompt) + " > " + drawChat(e.Completion()) }
	var conversations []string
	for _, c := range s.Episode().Conversations() {
		conversations = append(conversations, draw(c))
	}
	lead := "u:task > a:ask | t:found | a:42"
	assert.Equal(t, []string{lead, "u:plan it > a:plan", "u:find it > a:found", "u:rate > a:good"}, conversations)
	assert.Equal(t, lead, draw(s.Episode().Main()))
	assert.Equal(t, []string{"finder", "lead", "planner"}, s.AgentNames())
}

func TestGivenRepliesHaveANumberAndNoPlaceInTheLog(t *testing.T) {
	s := logOf(turn("q", "A"), turn("qAo", "B")).AsGiven().WithTurn(turn("r", "N", fold), turn("qn", "C"))
	var places []int
	for _, r := range s.Episode().Numbered() {
		places = append(places, r.At)
	}
	assert.Equal(t, []int{-2, -1, 1}, places)
}

func TestTheAnswerIsTheMainAgentsLastReplyInTheLog(t *testing.T) {
	s := logOf(
		request("u:name it | A:a title", within(rollout.Conversation{Thread: 2, Round: 2, Aside: true})),
		request("u:task | A:42", within(rollout.Conversation{Thread: 1, Round: 1})),
	)
	assert.Equal(t, "a:42", drawChat(s.Episode().Main().Completion()), "although the side request came later")
}

func TestTheNotesOfAProgramAreNoReply(t *testing.T) {
	s := logOf(request("u:sum up | A:NOTES", fold, within(rollout.Conversation{Round: 1})))
	assert.Zero(t, s.Replies())
}

func TestRepliesWithoutTextAreToldApartByTheirCalls(t *testing.T) {
	calling := func(name, arguments string) rollout.Message {
		calls := []rollout.ToolCall{{Name: name, Arguments: []byte(arguments)}}
		return rollout.Message{Role: rollout.RoleAssistant, ToolCalls: calls, Sampled: encode("c")}
	}
	ending := func(messages ...rollout.Message) *rollout.Turn {
		sent := request("A:c")
		sent.Conversation.Messages = rollout.List[rollout.Message]{}.Append(rollout.User("task")).Append(messages...)
		return sent
	}
	first, door := calling("look", "1"), rollout.User("door")
	for _, second := range []rollout.Message{calling("look", "2"), calling("open", "1")} {
		// The program goes back to before the second reply, so nothing answers that.
		s := logOf(ending(first), ending(first, door, second), ending(first, door, rollout.Assistant("go")))
		assert.Equal(t, "a: | u:door | a: | a:go", drawChat(s.Episode().Completion()))
	}
}

func TestTheAgentsLoopNamesNoAgent(t *testing.T) { assert.Empty(t, logOf(turn("q", "A")).AgentNames()) }

func TestWithoutThreadsEachAgentHasOneConversation(t *testing.T) {
	s := logOf(request("u:find it | A:found", subagent), request("u:task | A:42"))
	assert.Equal(t, "a:42", drawChat(s.Episode().Main().Completion()))
}

func TestTheReplyOfAPlayerWithItsOwnLoop(t *testing.T) {
	start := rollout.NewState(rollout.Task{}, chat("u:task"), nil, nil)
	silent := start.WithTurn(&rollout.Turn{Tag: rollout.TagTask})
	assert.Equal(t, "a:", drawChat(silent.Episode().Completion()), "it keeps no messages")
	planned := start.WithMessages(chat("a:plan | A:42")...).WithTurn(&rollout.Turn{Tag: rollout.TagTask, Covers: 3})
	assert.Equal(t, "42", planned.Episode().Replies[0].Content, "Covers tells it from the player's own message")
}
