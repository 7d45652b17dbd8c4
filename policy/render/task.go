package render

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"focus/policy"
	"focus/policy/render/internal/jinja"
	"focus/rollout"
)

// fromTask marks a task's own text in a rendered prompt. In such text, tags like <think> are encoded as their own token
// ids.
const fromTask jinja.Source = jinja.ToolSchemas - 1

// forTask implements [policy.Abilities.ForTask].
func (c *Chat) forTask(p policy.Policy, task rollout.Task) (policy.Policy, error) {
	r, err := c.rendererOf(&task)
	if err != nil || r == nil {
		return nil, err
	}
	can := p.Abilities()
	if !c.makesPromptsOf(p, &can) {
		if task.TemplateKwargs != "" {
			return nil, fmt.Errorf("chat_template_kwargs: the policy %T makes its own prompts: set them for the whole policy, or give it a ForTask of its own", p)
		}
		return nil, nil
	}
	own := *c
	own.renderer = r
	can.ForTask = nil
	// Replace only the abilities that the policy has, because a wrapper around it may have removed some.
	if can.Continue != nil {
		can.Continue = own.Continue
	}
	if can.Append != nil {
		can.Append = own.appendAlways
	}
	if can.Template != nil {
		can.Template = &own
	}
	if can.WithVariables != nil {
		can.WithVariables = own.withVariables
	}
	return &taskPolicy{Policy: p, chat: &own, can: can}, nil
}

// makesPromptsOf reports whether the policy p has its prompts rendered by c alone. A wrapper that adds a message to
// each prompt must not be bypassed.
func (c *Chat) makesPromptsOf(p policy.Policy, can *policy.Abilities) bool {
	// If the template refuses this test message, both prompts are empty, and so still equal.
	ours, _ := c.Prepare([]rollout.Message{rollout.User(saidUser)}, nil)
	theirs, _ := p.Prepare([]rollout.Message{rollout.User(saidUser)}, nil)
	return slices.Equal(ours.Tokens.Slice(), theirs.Tokens.Slice()) && (can.Continue == nil || c.isContinue(can.Continue))
}

// taskPolicy is a policy with the renderer of one task.
type taskPolicy struct {
	policy.Policy
	chat *Chat
	can  policy.Abilities
}

func (p *taskPolicy) Prepare(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	return p.chat.Prepare(messages, tools)
}

func (p *taskPolicy) Abilities() policy.Abilities { return p.can }

// rendererOf returns a renderer for a task that has tags in its text or its own chat_template_kwargs. It returns nil
// for any other task.
func (c *Chat) rendererOf(task *rollout.Task) (Renderer, error) {
	switch r := c.renderer.(type) {
	case *ChatML:
		if texts := r.tags.textsOf(task.Messages); texts != nil {
			own := *r
			own.task = texts
			return &own, nil
		}
	case *Template:
		if texts := r.tags.textsOf(task.Messages); texts != nil || task.TemplateKwargs != "" {
			varied, err := r.withKwargs(task.TemplateKwargs)
			if err != nil {
				return nil, fmt.Errorf("chat_template_kwargs: %w", err)
			}
			own := *varied
			own.task = texts
			return &own, nil
		}
	}
	return nil, nil
}

// variants caches the chat templates of recent tasks, by their chat_template_kwargs.
type variants struct {
	mu sync.Mutex
	by map[string]*Template
}

// maxVariants limits the number of cached chat templates, in case each row has other chat_template_kwargs, such as its
// documents.
const maxVariants = 256

// withKwargs returns the template with the variables of a task.
func (t *Template) withKwargs(kwargs string) (*Template, error) {
	if kwargs == "" {
		return t, nil
	}
	v := t.variants
	v.mu.Lock()
	varied := v.by[kwargs]
	v.mu.Unlock()
	if varied != nil {
		return varied, nil
	}
	varied, err := t.newVariant(kwargs)
	if err != nil {
		return nil, err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.by) >= maxVariants {
		clear(v.by)
	}
	v.by[kwargs] = varied
	return varied, nil
}

// newVariant returns the chat template with a task's chat_template_kwargs. It examines the template again, because a
// variable can decide whether it shows reasoning or tools.
func (t *Template) newVariant(kwargs string) (*Template, error) {
	var values map[string]json.RawMessage
	if err := json.Unmarshal([]byte(kwargs), &values); err != nil {
		return nil, fmt.Errorf("must be a JSON object: %w", err)
	}
	// As in transformers, a variable that the template does not read has no effect.
	maps.DeleteFunc(values, func(name string, _ json.RawMessage) bool { return !slices.Contains(t.variables, name) })
	varied, err := t.withValues(values, fromTask)
	if err != nil {
		return nil, err
	}
	question := []rollout.Message{rollout.User(saidUser)}
	_, errBefore := t.Prompt(question, nil)
	if _, err := varied.Prompt(question, nil); err != nil && errBefore == nil {
		return nil, fmt.Errorf("use other values: %w", err)
	}
	if err := varied.examine(); err != nil {
		return nil, err
	}
	// A task's variables must not add a stop id, because all requests of a policy have the same stop ids.
	if slices.ContainsFunc(varied.turns.stops, func(id rollout.TokenID) bool { return !slices.Contains(t.turns.stops, id) }) {
		return nil, errors.New("with these values another token ends a reply: set them for the whole job, in policy.chat_template_kwargs")
	}
	varied.turns.stops = t.turns.stops
	return varied, nil
}
