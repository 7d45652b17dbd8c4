package parsecases

import (
	"encoding/json"
	"fmt"
	"slices"

	"focus/rollout"
)

// Case is a text and what a dialect must make of it.
type Case struct {
	ID      string `json:"id"`
	Dialect string `json:"dialect"`
	Start   Start  `json:"start"`
	Note    string `json:"note"`
	Text    string `json:"text"`
	Tools   Tools  `json:"tools"`
	Want    Want   `json:"want"`
	// Line is where the case stands in its file, from 1.
	Line int `json:"-"`
}

// Want is what a parser must say.
type Want struct {
	Status    rollout.ParseStatus `json:"status"`
	Content   string              `json:"content"`
	Reasoning string              `json:"reasoning"`
	Calls     []rollout.ToolCall  `json:"calls"`
}

// Start says inside what a text begins; empty is content.
type Start string

const (
	StartContent   Start = "content"
	StartReasoning Start = "reasoning"
)

func (c Case) validate() error {
	statuses := []rollout.ParseStatus{rollout.ParseOK, rollout.ParseNone, rollout.ParseMalformed, rollout.ParseTruncated}
	switch {
	case c.Dialect == "":
		return fmt.Errorf("the case names no dialect")
	case c.Start != "" && c.Start != StartContent && c.Start != StartReasoning:
		return fmt.Errorf("start is %q, must be content or reasoning", c.Start)
	case !slices.Contains(statuses, c.Want.Status):
		return fmt.Errorf("want.status is %q, must be one of %q", c.Want.Status, statuses)
	}
	return nil
}

// Stop is the id that ends a text of [IDs].
const Stop = 99

// IDs returns a text as one id for each byte and then [Stop], with the ends of their texts. So a span of
// its ids is a range of bytes.
func IDs(text string) (ids []rollout.TokenID, ends []int) {
	for i := range len(text) {
		ids, ends = append(ids, rollout.TokenID(i%7)), append(ends, i+1)
	}
	return append(ids, Stop), append(ends, len(text))
}

// Tools are tools as a JSON list, each in OpenAI's form or as the bare schema
// that this form has under `function`.
type Tools []rollout.ToolSchema

// UnmarshalJSON refuses a tool without a name.
func (t *Tools) UnmarshalJSON(b []byte) error {
	var list []struct {
		rollout.ToolSchema
		Function *rollout.ToolSchema `json:"function"`
	}
	if err := json.Unmarshal(b, &list); err != nil {
		return err
	}
	*t = nil
	for i, one := range list {
		s := one.ToolSchema
		if one.Function != nil {
			s = *one.Function
		}
		if s.Name == "" {
			return fmt.Errorf("tool %d has no name", i+1)
		}
		*t = append(*t, s)
	}
	return nil
}
