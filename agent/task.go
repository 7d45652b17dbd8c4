package agent

import (
	"errors"
	"fmt"
	"sync"

	"focus/parser"
	"focus/rollout"
)

// ForTask returns the agent with the policy and the parser for one task; see policy.Abilities.ForTask. All methods that
// get a task or a state do this themselves. An agent loop that renders prompts on its own takes the policy from here.
func (a *Agent) ForTask(task *rollout.Task) (*Agent, error) {
	if a.manager == nil {
		return nil, errors.New("agent.Agent: make it with agent.New")
	}
	if a.can.ForTask == nil {
		return a, nil
	}
	p, err := a.can.ForTask(a.cfg.Policy, *task)
	if err != nil {
		return nil, fmt.Errorf("task %s: %w", task.ID, err)
	}
	if p == nil {
		return a, nil
	}
	out := new(*a)
	out.cfg.Policy = p
	out.can = p.Abilities()
	if task.TemplateKwargs == "" {
		return out, nil
	}
	if err := out.chooseParserAgain(task.TemplateKwargs); err != nil {
		return nil, fmt.Errorf("task %s, with its chat_template_kwargs: %w", task.ID, err)
	}
	return out, nil
}

// taskParsers caches the parsers of recent tasks, by the tasks' variables for the chat template.
type taskParsers struct {
	// given is the parser as the caller has configured it, before it was fitted to a chat template. It may be nil.
	given parser.Parser
	mu    sync.Mutex
	by    map[parserNeeds]chosenParsers
}

// parserNeeds has what the choice of a parser depends on.
type parserNeeds struct {
	kwargs string
	calls  bool
}

type chosenParsers struct{ replies, answers parser.Parser }

// maxTaskParsers is the maximum number of cached parsers. It bounds the memory if each task has other variables for the
// chat template.
const maxTaskParsers = 256

// chooseParserAgain fits the parser to the template of a task. A variable can choose the form of calls, and
// a template may show the markers of its reasoning only with enable_thinking.
func (a *Agent) chooseParserAgain(kwargs string) error {
	known, needs := a.parsers, parserNeeds{kwargs, a.hasTools()}
	known.mu.Lock()
	chosen, ok := known.by[needs]
	known.mu.Unlock()
	if ok {
		a.cfg.Parser, a.answers = chosen.replies, chosen.answers
		return nil
	}
	a.cfg.Parser = known.given
	if err := a.chooseParser(); err != nil {
		return err
	}
	known.mu.Lock()
	defer known.mu.Unlock()
	if known.by == nil || len(known.by) >= maxTaskParsers {
		known.by = map[parserNeeds]chosenParsers{}
	}
	known.by[needs] = chosenParsers{a.cfg.Parser, a.answers}
	return nil
}
