package search

import (
	"fmt"
	"reflect"

	"focus/internal/turn/hint"
	"focus/rollout"
)

// withNotedHint writes the hint of a pick into the pick's note, because that is how readers of a stored tree find
// hinted nodes. It removes a hint that has neither text nor messages.
func withNotedHint(p Pick) Pick {
	switch {
	case isEmpty(p.Hint):
		p.Hint = nil
	case p.Note == "":
		p.Note = hint.Note(p.Hint)
	case !hint.InNote(p.Note):
		p.Note = hint.Note(p.Hint) + "; " + p.Note
	}
	return p
}

func isEmpty(h *rollout.Hint) bool { return h == nil || h.Begin == "" && len(h.Say) == 0 }

func checkSaid(messages []rollout.Message) error {
	for i, m := range messages {
		// A hint may add only user and system messages. A reward would take an assistant or tool message for something
		// that the model has done.
		if m.Role != rollout.RoleUser && m.Role != rollout.RoleSystem {
			return fmt.Errorf("say[%d] has the role '%s', and needs user or system. `begin` speaks for the model", i, m.Role)
		}
		if !reflect.DeepEqual(m, rollout.Message{Role: m.Role, Content: m.Content}) {
			return fmt.Errorf("say[%d] must have only a role and a content", i)
		}
	}
	return nil
}
