package method

import (
	"cmp"
	"encoding/json"

	"focus/internal/turn/content"
	"focus/rollout"
)

// sentConversation is what the previous call of a manager in this rollout was sent. The Python worker may still have it
// cached.
type sentConversation struct {
	branch   string
	messages rollout.List[rollout.Message]
	prompt   rollout.Tokens
	// digest is a running hash of the row, the messages and the prompts that all calls so far were sent.
	digest string
	// first is the digest after the first call of the rollout. It covers the task's row, so it serves as the name of
	// the cached row.
	first string
}

// conversationUpdate has the changes that bring the Python worker's copy of a conversation from the digest After to
// Digest.
type conversationUpdate struct {
	// Start is set if the worker must begin a new copy of the conversation.
	Start  *start `json:"start,omitempty"`
	After  string `json:"after"`
	Digest string `json:"digest"`
	// Messages replace all but the first From messages of the copy. Replies has the positions of the new messages that
	// the model has written.
	From     int                `json:"from"`
	Messages []chatMessage[any] `json:"messages"`
	Replies  []int              `json:"replies,omitempty"`
	// Prompt has the token ids of the prompt after the first PromptFrom. Only a trigger that the user has written reads
	// them.
	PromptFrom int               `json:"prompt_from"`
	Prompt     []rollout.TokenID `json:"prompt,omitempty"`
}

type start struct {
	// Row is the task's row. It is left out if the worker should have it cached under RowName.
	Row     json.RawMessage    `json:"row,omitempty"`
	RowName string             `json:"row_name,omitempty"`
	Seed    []chatMessage[any] `json:"seed"`
}

// takeUpdate returns the part of the conversation that the Python worker lacks, and records that it was sent.
func (v *managerCall) takeUpdate() (*conversationUpdate, error) {
	before := v.memory.sent
	now := &v.memory.sent
	now.branch = v.c.Rollout.Branch
	now.messages = v.c.Live()
	if v.defined.OwnTrigger && v.input.Tool == nil {
		now.prompt = v.c.Prompt
	}
	added := v.updateSince(before)
	text, err := json.Marshal(added)
	now.digest = digestOf(text)
	added.Digest = now.digest
	now.first = cmp.Or(now.first, now.digest)
	if before.digest == "" {
		return v.fullUpdate(), err
	}
	if before.branch != now.branch {
		// A new branch cannot use the worker's copy of its parent, which has continued in another way. Only the cached
		// row, which can have megabytes, is still the same.
		added = v.fullUpdate()
		added.Start.Row = nil
	}
	return added, err
}

// fullUpdate returns the whole conversation, for a Python worker that has no copy of this branch.
func (v *managerCall) fullUpdate() *conversationUpdate {
	all := v.updateSince(sentConversation{})
	all.Digest = v.memory.sent.digest
	all.Start.RowName = v.memory.sent.first
	return all
}

func (v *managerCall) updateSince(before sentConversation) *conversationUpdate {
	now, c := &v.memory.sent, v.c
	n := &conversationUpdate{After: before.digest}
	if before.digest == "" {
		n.Start = &start{Row: rowOf(&c.Rollout.Task), Seed: forPython(c.Seed)}
	}
	if now.messages.Shares(before.messages, before.messages.Len()) {
		n.From = before.messages.Len()
	}
	added := now.messages.From(n.From)
	n.Messages = forPython(added)
	for k, m := range added {
		i := n.From + k
		isExample := i < len(c.Seed) && content.Same(m, c.Seed[i])
		if m.Role == rollout.RoleAssistant && !m.Summary && !isExample {
			n.Replies = append(n.Replies, i)
		}
	}
	if now.prompt.HasPrefix(before.prompt) {
		n.PromptFrom = before.prompt.Len()
	}
	n.Prompt = now.prompt.From(n.PromptFrom)
	return n
}
