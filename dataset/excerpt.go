package dataset

import (
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/text/shorten"
	"focus/rollout"
)

// excerptBytes is how many bytes an excerpt keeps from each end of a long text. Prompts often begin with the same
// instruction, and then only their ends tell them apart.
const excerptBytes = 200

// excerpts fills the index entry of a tree with short excerpts of its prompt, ground truth and answer, from a row of
// its first rollout.
func (b *indexer) excerpts(t *TreeEntry, s *Sample) {
	messages := gjson.ParseBytes(s.Messages).Array()
	if s.Row == 0 {
		t.Truth = excerpt(gjson.ParseBytes(s.Info.Task.Truth).String())
		b.excerptFolded = len(s.Info.Turns) > 0 && s.Info.Turns[0].Fold != nil
	}
	if s.isUntrainedFold() {
		return // such a row comes first, but its prompt is not the task
	}
	// An agent program can ask a helper, such as one for a title, before its main agent begins.
	replacesHelper := s.Agent == "" && b.excerptAgent != ""
	if t.Prompt == "" && t.Picture == "" || replacesHelper {
		prompt := promptOf(messages, int(s.GivenTurns)+s.countReplies(), b.excerptFolded)
		if !prompt.Exists() && s.GivenTurns > 0 {
			prompt = gjson.GetBytes(s.Messages, `#(role=="user")`) // a fold has removed the turns of the prefix
		}
		t.Prompt = excerpt(prompt.Get("content").Str)
		t.Picture = strings.Clone(prompt.Get("pictures.0.sha256").Str)
		b.excerptAgent = s.Agent
	}
	// Notes, the work of a sub-agent and a reply that a program did not use are no answers to the task.
	turns := s.turnsOfMessages()
	if s.Agent != b.excerptAgent || s.Unused() || len(turns) == 0 || turns[0].Fold != nil {
		return
	}
	t.Answer = ""
	// If the parser has refused a call, the message has only the text beside it.
	if len(messages) > 0 && turns[len(turns)-1].Action != rollout.ActionInvalid {
		t.Answer = excerpt(replyOf(messages[len(messages)-1]))
	}
}

// countReplies counts the sampled replies among the messages of a row.
func (s *Sample) countReplies() (n int) {
	for k := range s.turnsOfMessages() {
		n += oneIf(k == 0 || !s.ReplyGoesOn(k-1))
	}
	return n
}

// promptOf returns the task's prompt in a conversation that ends with so many turns: the last user message before these
// turns. Earlier user messages are few-shot examples. In a folded conversation it skips user messages that a context
// manager may have put right after the task.
func promptOf(messages []gjson.Result, turns int, folded bool) gjson.Result {
	for i, message := range slices.Backward(messages) {
		switch role := rollout.Role(message.Get("role").Str); {
		case role == rollout.RoleAssistant:
			turns--
		case folded && i > 0 && rollout.Role(messages[i-1].Get("role").Str) == rollout.RoleUser:
			continue
		case role == rollout.RoleUser && turns <= 0:
			return message
		}
	}
	return gjson.Result{}
}

// replyOf returns the tool calls of an assistant's message, or its text if it has none. A model can write "nurse" and
// submit "owl" in one reply, and the environment then acts on the call.
func replyOf(m gjson.Result) string {
	if rollout.Role(m.Get("role").Str) != rollout.RoleAssistant {
		return ""
	}
	var calls []string
	for _, call := range m.Get("tool_calls").Array() {
		calls = append(calls, textOfCall(call))
	}
	if calls == nil {
		return m.Get("content").Str
	}
	return strings.Join(calls, "; ")
}

// textOfCall returns the name and the values of an entry of tool_calls, in any format of a run.
func textOfCall(call gjson.Result) string {
	if f := call.Get("function"); f.Exists() {
		call = f
	}
	var text strings.Builder
	text.WriteString(call.Get("name").Str)
	for _, value := range call.Get("arguments").ForEach {
		text.WriteString(" " + value.String())
	}
	return text.String()
}

// excerpt returns a text on one line, without its middle if it is long.
func excerpt(text string) string {
	text = shorten.Text(text, excerptBytes, excerptBytes)
	// Clone the result, or a single word would still share the memory of the whole row and keep it alive.
	return strings.Clone(strings.Join(strings.Fields(text), " "))
}
