package render

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"

	"focus/internal/turn/content"
	"focus/internal/turn/finetune"
	"focus/policy"
	"focus/policy/render/internal/jinja"
	"focus/rollout"
)

// fitter is a Chat with a [Template], and implements [finetune.Template].
type fitter struct {
	*Chat
	t     *Template
	moves func() bool
}

func newFitter(c *Chat, t *Template) *fitter {
	return &fitter{Chat: c, t: t, moves: sync.OnceValue(t.movesText)}
}

func (f *fitter) MovesText() bool { return f.moves() }

func (t *Template) movesText() bool {
	talk := []rollout.Message{rollout.System(saidSystem), rollout.User(saidUser), rollout.Assistant(saidReply), rollout.User(saidMore)}
	return slices.ContainsFunc([][]rollout.ToolSchema{nil, {policy.LookUp}}, func(schemas []rollout.ToolSchema) bool {
		tools, errTools := t.tools(schemas)
		first, errFirst := t.render(t.values(t.adapt(talk[:2], schemas, nil)), tools, true)
		later, errLater := t.render(t.values(t.adapt(talk, schemas, nil)), tools, true)
		return errors.Join(errTools, errFirst, errLater) == nil && !beginsWith(later, first)
	})
}

// beginsWith reports whether a text has a prompt up to the end of its last message. The header of the reply does not
// count, because many templates open or close the reasoning only in the prompt.
func beginsWith(text, prompt jinja.Output) bool {
	return strings.HasPrefix(text.Text, prompt.Text[:endOfContent(prompt)])
}

func (f *fitter) Begun(prompt []rollout.TokenID, kwargs string) int {
	t, err := f.t.withKwargs(kwargs)
	if err != nil {
		return 0 // Fit reports it
	}
	out, err := t.render(t.values([]adapted{{rollout.User(saidUser), 0}}), t.limits.noTools, true)
	if err != nil {
		return 0
	}
	header := out.Text[endOfContent(out):]
	// A header before the last stop id is that of an earlier reply.
	from := len(prompt) - 1
	for from > 0 && !slices.Contains(t.turns.stops, prompt[from]) {
		from--
	}
	_, begun, found := strings.CutLast(string(t.enc.AppendBytes(nil, prompt[max(from, 0):])), header)
	n := 0
	for size := 0; found && size < len(begun) && n < len(prompt); n++ {
		at := len(prompt) - n
		size += len(t.enc.AppendBytes(nil, prompt[at-1:at]))
	}
	return n
}

func (f *fitter) Fit(e finetune.Example, kwargs string) (finetune.Fitted, error) {
	t, err := f.t.withKwargs(kwargs)
	if err != nil {
		return finetune.Fitted{}, err
	}
	tools, err := t.tools(e.Tools)
	if err != nil {
		return finetune.Fitted{}, err
	}
	all := t.adapt(e.Messages, e.Tools, nil)
	if f.moves() {
		all, err = t.withTextInPlace(all, tools, e)
		if err != nil {
			return finetune.Fitted{}, err
		}
	}
	out := finetune.Fitted{PromptLen: replyFrom(all, e.PromptLen), HidesTools: len(e.Tools) > 0 && t.hidesTools()}
	values := t.values(all)
	if len(all) == len(e.Messages) && t.rendersAlike(values, e.Stored, tools) {
		return out, nil
	}
	for i := range all {
		m, opener := t.reopened(all[:i+1])
		m.Content = opener + m.Content
		out.Messages = append(out.Messages, m)
	}
	out.JSON, err = valuesJSON(values)
	return out, err
}

// replyFrom returns the index of the reply that had a position before it was adapted.
func replyFrom(all []adapted, position int) int {
	return slices.IndexFunc(all, func(m adapted) bool { return m.from >= position && m.Role == rollout.RoleAssistant })
}

// withTextInPlace returns a finished conversation that begins with the prompt of its first target. The template of
// Mistral Nemo shows the system text only if the last message is the user's, so that message gets the text.
func (t *Template) withTextInPlace(all []adapted, tools jinja.Value, e finetune.Example) ([]adapted, error) {
	promptOf := func(messages []adapted, position int) (jinja.Output, error) {
		return t.render(t.values(messages[:replyFrom(messages, position)]), tools, true)
	}
	first, errFirst := promptOf(all, e.FirstReply)
	last, errLast := promptOf(all, len(e.Messages)-1)
	sent, errSent := promptOf(all, e.PromptLen)
	whole, errWhole := t.render(t.values(all), tools, false)
	switch err := errors.Join(errFirst, errLast, errSent, errWhole); {
	case err != nil:
		return nil, err
	case !beginsWith(last, first):
		return nil, finetune.ErrAppended
	case beginsWith(whole, sent):
		return all, nil
	}
	question := replyFrom(all, e.PromptLen) - 1
	if all[0].Role == rollout.RoleSystem && question > 0 && all[question].Role == rollout.RoleUser {
		all[question].Message = content.JoinMessages(rollout.User(all[0].Content), all[question].Message)
		whole, err := t.render(t.values(all[1:]), tools, false)
		if err == nil && beginsWith(whole, sent) {
			return all[1:], nil
		}
	}
	return nil, errors.New("the chat template writes the messages before a reply in another way once that reply follows them")
}

// rendersAlike reports whether the template makes the same text of two finished conversations.
func (t *Template) rendersAlike(values []jinja.Value, stored json.RawMessage, tools jinja.Value) bool {
	decoded, err := jinja.Decode(string(stored), jinja.Trusted)
	list, ok := decoded.(*jinja.List)
	if err != nil || !ok {
		return false
	}
	others := make([]jinja.Value, list.Len())
	for i := range others {
		others[i] = list.At(i)
	}
	a, errA := t.render(values, tools, false)
	b, errB := t.render(others, tools, false)
	return errA == nil && errB == nil && a.Text == b.Text
}

func valuesJSON(values []jinja.Value) (list []json.RawMessage, err error) {
	dump, err := jinja.Parse("{{ messages | tojson }}")
	if err != nil {
		return nil, err
	}
	out, err := dump.Render(jinja.Vars{"messages": jinja.NewList(values...)}, jinja.Options{})
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal([]byte(out.Text), &list)
	return list, err
}
