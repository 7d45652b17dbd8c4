package method

import (
	"fmt"

	"focus/rollout"
)

// A manager's new conversation may exceed its input by the larger of two sizes in bytes: a fixed size, or a size for
// each token of the context length.
const (
	allowedGrowth         = 4 << 20
	allowedGrowthPerToken = 16
)

// checkSize refuses a rewritten conversation that is far too long for the model, before the tokenizer spends much
// memory on it. Only what the manager has added counts, because a huge observation can be the model's doing, and its
// rollout must still be scored.
func (v *managerCall) checkSize(items []item) error {
	size := 0
	for _, it := range items {
		size += v.sizeOf(it)
	}
	if size <= allowedGrowth {
		return nil
	}
	given := textBytes(v.live()...) + textBytes(v.c.Seed...) + len(v.memory.state)
	if size-given <= max(allowedGrowth, allowedGrowthPerToken*v.c.Agent.Abilities().Window) {
		return nil
	}
	return fmt.Errorf("the new conversation has %d MiB of text, which is far more than the model can read: return less", size>>20)
}

func (v *managerCall) sizeOf(it item) (size int) {
	switch {
	case it.At != nil:
		return textBytes(v.live()[*it.At])
	case it.Seed != nil:
		return textBytes(v.c.Seed[*it.Seed])
	case it.New != nil:
		for _, part := range it.New.Content {
			size += len(part.Text)
		}
		for _, call := range it.New.ToolCalls {
			size += len(call.Function.Arguments)
		}
		return size + len(it.New.Reasoning)
	}
	for _, id := range it.IDs {
		text, _ := id.(string)
		size += max(1, len(text))
	}
	return size
}

func textBytes(messages ...rollout.Message) (size int) {
	for _, m := range messages {
		size += len(m.Content) + len(m.Reasoning)
		for _, call := range m.ToolCalls {
			size += len(call.Arguments)
		}
	}
	return size
}
