package export

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/turn/finetune"
	"focus/rollout"
)

// MissingTemplate says how a run has changed its messages for a chat template that the export does not have.
type MissingTemplate struct {
	// HidesTools says that the prompts described the tools in a message.
	HidesTools bool
	// JoinsUserTo has the roles to which the prompts have joined a following user message.
	JoinsUserTo []rollout.Role
}

// changes reports whether the prompts are known to have had other messages than an example stores.
func (t MissingTemplate) changes(messages []rollout.Message, hasTools bool) bool {
	for i, m := range messages {
		hasTools = hasTools || len(m.ToolCalls) > 0
		if i > 0 && m.Role == rollout.RoleUser && slices.Contains(t.JoinsUserTo, messages[i-1].Role) {
			return true
		}
	}
	return hasTools && t.HidesTools
}

// fitted returns an example in the form that the prompts of the run had. For example, the chat template of Gemma 3
// takes neither the results of tools nor two user messages in a row.
func (c *Chosen) fitted(e example) (example, error) {
	if c.choice.Template == nil {
		if c.choice.Missing.changes(e.messages, gjson.Get(c.toolsOf(e), "#").Int() > 0) {
			return e, fmt.Errorf("the prompts of rollout %s had other messages than it stores, and only the chat template gives them: "+
				"name the model with --tokenizer, or add --keep-messages to train another model", e.RolloutID)
		}
		return e, nil
	}
	var tools []struct{ Function rollout.ToolSchema }
	if err := json.Unmarshal([]byte(c.toolsOf(e)), &tools); err != nil {
		return e, fmt.Errorf("read the tools of rollout %s: %w", e.RolloutID, err)
	}
	in := finetune.Example{Messages: e.messages, PromptLen: e.promptLen, FirstReply: e.firstReply}
	in.Stored, _ = marshal(e.storedMessages()) // they were read as JSON
	for _, tool := range tools {
		in.Tools = append(in.Tools, tool.Function)
	}
	out, err := c.choice.Template.Fit(in, string(e.Info.Task.TemplateKwargs))
	if errors.Is(err, finetune.ErrAppended) {
		err = fmt.Errorf("%w, as `history: keep` and a fold in place do", err)
	}
	if err != nil {
		return e, fmt.Errorf("no messages give the prompts of rollout %s, row %d (%s): %w. Train on the token ids of the run, or add --keep-messages to train another model", e.RolloutID, e.Row, e.Kind, err)
	}
	e.Sample = new(*e.Sample) // other examples share the row
	if out.HidesTools {
		e.Tools = json.RawMessage("[]")
	}
	if out.Messages == nil {
		return e, nil
	}
	for i, m := range out.Messages {
		if hasPictures(m) {
			// Pictures become parts later, from the stored form.
			out.JSON[i], _ = marshal(m) // it has only texts and numbers
		}
	}
	e.messages = out.Messages
	e.promptLen = out.PromptLen
	e.original = in.Stored
	e.Messages, err = marshal(out.JSON)
	return e, err
}

// originalMessages returns the value of the column `original_messages`, from which tasks.start.from plays a rollout.
func originalMessages(e example) any {
	if e.original == nil {
		return nil
	}
	return string(e.original)
}

// addSampledIDs gives the replies of a rollout the ids that they had in the prompts. Calls that are written as text
// keep the model's own spelling there, and the stored messages do not have it.
func (c *Chosen) addSampledIDs(all []sequence) {
	spellings := map[string][][]rollout.TokenID{}
	for _, s := range all {
		for _, r := range s.replies {
			key := plainText(s.messages[r.position])
			ids := c.idsOf(r)
			if !slices.ContainsFunc(spellings[key], func(known []rollout.TokenID) bool { return slices.Equal(known, ids) }) {
				spellings[key] = append(spellings[key], ids)
			}
		}
	}
	for _, s := range all {
		// A row does not say from which turns the replies in its prompt come. So its text decides among equal messages.
		rest := c.choice.Text(s.TokenIDs)
		for i, m := range slices.Backward(s.messages) {
			if !isAssistant(m) {
				continue
			}
			start, end := len(rest), -1
			for _, ids := range spellings[plainText(m)] {
				text := strings.TrimSpace(c.choice.Text(ids))
				at := strings.LastIndex(rest, text)
				if at >= 0 && cmp.Or(at+len(text)-end, start-at) > 0 {
					start, end = at, at+len(text)
					s.messages[i].Sampled = ids
				}
			}
			// A template that drops old reasoning has only the end of the sampled text.
			if known := spellings[plainText(m)]; end < 0 && m.Reasoning != "" && len(known) > 0 {
				s.messages[i].Sampled = known[0]
			}
			rest = rest[:start]
		}
	}
}

// idsOf returns the ids of a whole reply, with its prefill.
func (c *Chosen) idsOf(r reply) []rollout.TokenID {
	last := r.last()
	first := r.segments[slices.IndexFunc(r.segments, func(s segment) bool { return s.row == last.row })]
	ids := last.row.TokenIDs
	begun := c.choice.Template.Begun(ids[:first.At], string(last.row.Info.Task.TemplateKwargs))
	return ids[first.At-begun : last.At+last.N]
}
