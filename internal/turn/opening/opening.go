// Package opening builds the messages that a rollout begins with.
package opening

import (
	"errors"
	"slices"

	"focus/rollout"
)

// ErrEmpty says that the model would have nothing to read.
var ErrEmpty = errors.New("the task has no prompt, and the environment gives no first observation: " +
	"name the column with the question in tasks.columns.prompt, or return a text from reset")

// Parts are what an opening is made of. Each may be empty.
type Parts struct {
	// System has the environment's system messages. One at the start of Prompt replaces them.
	System []rollout.Message
	// Prompt has the messages of the task.
	Prompt []rollout.Message
	// Observation is what the environment shows first. Its role is not read.
	Observation rollout.Message
	// Continues puts the observation right behind the last message, whatever its role, as TRL does.
	Continues bool
}

// Of returns the system message, the prompt and the observation as one conversation.
func Of(p Parts) []rollout.Message {
	if len(p.Prompt) > 0 && p.Prompt[0].Role == rollout.RoleSystem {
		p.System = nil
	}
	out := slices.Concat(p.System, p.Prompt)
	last := len(out) - 1
	switch {
	case p.Observation.Content == "" && len(p.Observation.Pictures) == 0:
	case last >= 0 && p.Continues:
		out[last] = out[last].WithContentOf(p.Observation)
	case last >= 0 && out[last].Role == rollout.RoleUser:
		// Some chat templates refuse two messages of the user in a row.
		out[last].Content += "\n\n"
		out[last] = out[last].WithContentOf(p.Observation)
	default:
		out = append(out, rollout.User("").WithContentOf(p.Observation))
	}
	return out
}

// OnlySystem reports whether all messages are system messages.
func OnlySystem(messages []rollout.Message) bool {
	return !slices.ContainsFunc(messages, func(m rollout.Message) bool { return m.Role != rollout.RoleSystem })
}
