package export

import (
	"encoding/json"
	"iter"
	"slices"

	"focus/internal/turn/content"
	"focus/rollout"
)

// withUsersJoined joins user messages as the prompts of the run have. For example, a fold puts its notes right after
// the task, and the chat templates of Gemma 3 and Mistral Nemo refuse two user messages in a row.
func (c *Chosen) withUsersJoined(examples iter.Seq2[example, error]) iter.Seq2[example, error] {
	if len(c.choice.JoinsUserTo) == 0 {
		return examples
	}
	return func(yield func(example, error) bool) {
		for e, err := range examples {
			if err == nil {
				e, err = e.withUserJoinedTo(c.choice.JoinsUserTo)
			}
			if !yield(e, err) || err != nil {
				return
			}
		}
	}
}

// withUserJoinedTo returns an example in which no user message follows a message with one of the roles.
func (e example) withUserJoinedTo(roles []rollout.Role) (out example, err error) {
	out = e
	out.messages = nil
	var stored []json.RawMessage
	for i, text := range e.storedMessages() {
		m, last := e.messages[i], len(stored)-1
		if m.Role != rollout.RoleUser || last < 0 || !slices.Contains(roles, out.messages[last].Role) {
			out.messages = append(out.messages, m)
			stored = append(stored, text)
			continue
		}
		out.messages[last] = content.JoinMessages(out.messages[last], m)
		// Only a message with calls is stored in another form than its own.
		stored[last], err = marshal(out.messages[last])
		if err != nil {
			return example{}, err
		}
		out.promptLen -= oneIf(i < e.promptLen)
		out.pair.rejectedAt -= oneIf(i < e.pair.rejectedAt)
	}
	out.Sample = new(*e.Sample) // other examples share the row
	out.Messages, err = marshal(stored)
	return out, err
}
