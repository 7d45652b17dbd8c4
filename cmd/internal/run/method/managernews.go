package method

import (
	"cmp"
	"encoding/json"

	"focus/internal/content"
	"focus/rollout"
)

// sent is what the last call in a rollout was given. The worker of that branch may still have it.
type sent struct {
	branch   string
	messages rollout.List[rollout.Message]
	prompt   rollout.Tokens
	// digest names all that any call was given of the row, the messages and the prompts.
	digest string
	// first is the digest after the first call of the rollout. It covers the row, so it can stand for it.
	first string
}

// news bring the worker's copy of a conversation from the digest After to Digest.
type news struct {
	// Start begins a new copy.
	Start  *start `json:"start,omitempty"`
	After  string `json:"after"`
	Digest string `json:"digest"`
	// Messages follow the first From ones. Replies has the positions of those that the model has written.
	From     int                `json:"from"`
	Messages []chatMessage[any] `json:"messages"`
	Replies  []int              `json:"replies,omitempty"`
	// Prompt follows the first PromptFrom ids. Only a trigger of the user's own reads it.
	PromptFrom int               `json:"prompt_from"`
	Prompt     []rollout.TokenID `json:"prompt,omitempty"`
}

type start struct {
	// Row is left out if the worker should have it under RowName.
	Row     json.RawMessage    `json:"row,omitempty"`
	RowName string             `json:"row_name,omitempty"`
	Seed    []chatMessage[any] `json:"seed"`
}

// takeNews returns what the worker lacks, and notes it as sent.
func (v *visit) takeNews() (*news, error) {
	before := v.memory.sent
	now := &v.memory.sent
	now.branch = v.c.Rollout.Branch
	now.messages = v.c.Live()
	if v.defined.OwnTrigger && v.input.Tool == nil {
		now.prompt = v.c.Prompt
	}
	added := v.newsSince(before)
	text, err := json.Marshal(added)
	now.digest = digestOf(text)
	added.Digest = now.digest
	now.first = cmp.Or(now.first, now.digest)
	if before.digest == "" {
		return v.allNews(), err
	}
	if before.branch != now.branch {
		// The parent's copy has gone on in the parent's own way. Only its row, which can have megabytes, is still the same.
		added = v.allNews()
		added.Start.Row = nil
	}
	return added, err
}

// allNews returns the news for a worker that has nothing of the branch.
func (v *visit) allNews() *news {
	all := v.newsSince(sent{})
	all.Digest = v.memory.sent.digest
	all.Start.RowName = v.memory.sent.first
	return all
}

func (v *visit) newsSince(before sent) *news {
	now, c := &v.memory.sent, v.c
	n := &news{After: before.digest}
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
