package teacher

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/rollout"
)

// input has the ids that the teacher reads to score some turns of a row.
type input struct {
	ids   rollout.Tokens
	turns []dataset.TurnInfo
	// shift is the number of ids that the hint adds. It lies before the first sampled id, so it moves all turns.
	shift int
}

// inputsOf returns the inputs for all turns of a row, in their order.
func (t *Teacher) inputsOf(task rollout.Task, s *dataset.Sample) ([]input, error) {
	row, turns := s.Tokens(), s.Info.Turns
	hint, err := t.HintOf(task)
	if err != nil {
		return nil, err
	}
	// A teacher that knows the solution would favour a summary that contains it, which the policy cannot know.
	if hint == "" || s.Kind == dataset.KindFold {
		return []input{{ids: row, turns: turns}}, nil
	}
	ids, err := t.hinted(task, s, row, hint)
	if err != nil {
		return nil, err
	}
	shift := ids.Len() - row.Len()
	fold := slices.IndexFunc(turns, func(t dataset.TurnInfo) bool { return t.Fold != nil })
	if fold <= 0 {
		return []input{{ids, turns, shift}}, nil
	}
	// The same holds for a fold in place, so its row is read a second time.
	last := turns[fold-1]
	return []input{{ids.Truncate(last.At + last.N + shift), turns[:fold], shift}, {ids: row, turns: turns[fold:]}}, nil
}

// hinted returns the token ids of a row with the teacher's hint in its prompt. From the first sampled token on, they
// equal the ids of the row.
func (t *Teacher) hinted(task rollout.Task, s *dataset.Sample, row rollout.Tokens, hint string) (rollout.Tokens, error) {
	messages, tools := conversation(s)
	if messages == nil {
		messages = task.Messages
	}
	var users []int
	for i, m := range messages {
		if m.Role == rollout.RoleUser {
			users = append(users, i)
		}
	}
	// The message with the task is tried first. If the row does not have the ids that the template gives for
	// it and all before it, an earlier message of the user gets the hint.
	for _, at := range slices.Backward(upToTask(task, messages, users)) {
		// Some templates write a message in another way if more follow, for example with the tools before the
		// last message of the user. So the conversation is cut after this message, and then at each later
		// point where a prompt can have ended.
		for end := at + 1; end <= len(messages); end++ {
			endsPrompt := end == len(messages) || messages[end].Role == rollout.RoleAssistant
			if end > at+1 && !endsPrompt {
				continue
			}
			if ids, ok := t.withHint(task, row, int(s.PromptLen), messages[:end], tools, at, hint); ok {
				return ids, nil
			}
		}
	}
	// A subagent may have no message of a user. Any other row is refused, because without the hint a teacher
	// that is the policy itself would teach nothing, and nobody would notice.
	if s.Agent != "" && users == nil {
		return row, nil
	}
	return row, fmt.Errorf("teacher.hint: the prompt of rollout %s has no message of the user to which the hint can be added", s.RolloutID)
}

// upToTask returns the positions of the user's messages up to the one with the task. The task is the last
// of its own messages, after any examples. An agent program can send messages of its own before it.
func upToTask(task rollout.Task, messages []rollout.Message, users []int) []int {
	asked, text := 0, ""
	for _, m := range task.Messages {
		if m.Role == rollout.RoleUser {
			asked++
			text = strings.TrimSpace(m.Content)
		}
	}
	// If the environment writes the prompt, the task has no messages, and the first one of the user is meant.
	asked = max(1, asked)
	// With two examples, the task is the third message of the user or a later one. The first that has its
	// text is taken, because an observation may repeat it.
	for i := asked - 1; i < len(users); i++ {
		if strings.Contains(messages[users[i]].Content, text) {
			return users[:i+1]
		}
	}
	// The task was put in other words, so only its position is known.
	return users[:min(len(users), asked)]
}

// withHint renders messages with and without the hint, and makes the same change in the row. It returns false
// unless the row's prompt has the ids of the messages up to the end of that change.
func (t *Teacher) withHint(task rollout.Task, row rollout.Tokens, promptLen int, messages []rollout.Message, tools []rollout.ToolSchema, at int, hint string) (rollout.Tokens, bool) {
	changed := slices.Clone(messages)
	changed[at].Content += "\n\n" + hint
	plain, errPlain := t.Prepare(task, messages, tools)
	hinted, errHinted := t.Prepare(task, changed, tools)
	if errPlain != nil || errHinted != nil {
		return row, false
	}
	// Only the ids up to the end of the hint are replaced. The other ids stay as the row has them, because a text that
	// is encoded again can have other ids than the policy has sampled.
	oldHead, newHead := withoutCommonSuffix(plain.Tokens, hinted.Tokens)
	if newHead.Len() == 0 {
		return row, false // the template has not written the hint
	}
	// The change must end before the first sampled id, or the scores would belong to other positions.
	if oldHead.Len() > promptLen || !row.HasPrefix(oldHead) {
		return row, false
	}
	return newHead.AppendFrom(row, oldHead.Len()), true
}

func withoutCommonSuffix(a, b rollout.Tokens) (headA, headB rollout.Tokens) {
	x, y := a.Slice(), b.Slice()
	for len(x) > 0 && len(y) > 0 && x[len(x)-1] == y[len(y)-1] {
		x, y = x[:len(x)-1], y[:len(y)-1]
	}
	return a.Truncate(len(x)), b.Truncate(len(y))
}

// conversation reads the messages and the tools of a row.
func conversation(s *dataset.Sample) (messages []rollout.Message, tools []rollout.ToolSchema) {
	for _, m := range gjson.ParseBytes(s.Messages).Array() {
		one := rollout.Message{
			Role: rollout.Role(m.Get("role").Str), Content: m.Get("content").Str, Reasoning: m.Get("reasoning_content").Str,
			ToolCallID: m.Get("tool_call_id").Str, Name: m.Get("name").Str,
		}
		for _, c := range m.Get("tool_calls").Array() {
			one.ToolCalls = append(one.ToolCalls, rollout.ToolCall{ID: c.Get("id").Str, Name: c.Get("function.name").Str, Arguments: json.RawMessage(c.Get("function.arguments").Raw)})
		}
		messages = append(messages, one)
	}
	if len(s.Pictures) > 0 {
		withBytes, _ := s.Conversation() // without its pictures, a prompt fits no row
		for i, m := range withBytes {
			messages[i].Pictures = m.Pictures
		}
	}
	for _, f := range gjson.GetBytes(s.Tools, "#.function").Array() {
		tools = append(tools, rollout.ToolSchema{Name: f.Get("name").Str, Description: f.Get("description").Str, Parameters: json.RawMessage(f.Get("parameters").Raw)})
	}
	return messages, tools
}
