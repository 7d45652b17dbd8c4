package method

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/agent"
	contexts "focus/context"
	"focus/policy"
	"focus/rollout"
)

// This file plays one question, turn by turn. questions.go decides which of them play at the same time.

const (
	mixedCalls  = "Not run: these tools cannot be called in one reply. Call them one after the other."
	unknownTool = "Not run: there is no tool %q here."
	noStepsLeft = "Not run: no steps are left."
)

// question is a call of `ask`, or the Results with which a Paused one goes on.
type question struct {
	Messages  []item
	MaxTokens int `json:"max_tokens"`
	Train     bool
	Model     string
	Begin     string
	Stop      []string
	// TaskTools names tools of the environment, and AllTools stands for all of them. Python runs OwnTools.
	TaskTools []string             `json:"task_tools"`
	AllTools  bool                 `json:"all_tools"`
	OwnTools  []rollout.ToolSchema `json:"own_tools"`
	// Steps is the number of replies whose calls run.
	Steps int

	Paused  int
	Results []string
	// Within has the paused questions whose tools have led to this one.
	Within []int
}

func (q *question) acts() bool { return q.Steps > 0 && (q.AllTools || len(q.TaskTools) > 0) }

// answer is the last reply to a question, unless NoRoom says why there is none.
type answer struct {
	Text      string     `json:"text"`
	Reasoning string     `json:"reasoning"`
	Truncated bool       `json:"truncated"`
	NoRoom    string     `json:"no_room,omitempty"`
	Calls     []chatCall `json:"calls,omitempty"`
	// Logprobs has a little-endian float32 for each sampled token of the reply. It is nil if the model gives none.
	Logprobs []byte `json:"logprobs,omitzero"`
	// Stop is empty while the question goes on.
	Stop rollout.StopReason `json:"stop,omitempty"`
	// Earlier has the messages between the question and that reply.
	Earlier []chatMessage[any] `json:"earlier,omitempty"`
	// Paused is the number of a question that needs the results of Calls.
	Paused int `json:"paused,omitempty"`
	// Wait says that another question has the environment, or that scores come first, so this one must be sent again.
	Wait bool `json:"wait,omitempty"`
}

// thread is a question that is being played. A copy of it is independent.
type thread struct {
	question
	line string
	// messages is the conversation so far. The first asked of them are the question.
	messages []rollout.Message
	asked    int
	tools    []rollout.ToolSchema
	// apart is [contexts.Question].Separate. Only such a thread has several turns.
	apart bool
	// turns are as they were sampled. number counts the turns of the step up to the first of them.
	turns  []*rollout.Turn
	number int
}

func (th *thread) add(messages ...rollout.Message) {
	th.messages = append(slices.Clip(th.messages), messages...)
}

func (th *thread) last() *rollout.Turn { return th.turns[len(th.turns)-1] }

// chooseTools sets the tools of the prompt.
func (th *thread) chooseTools(ofTask []rollout.ToolSchema) error {
	if th.AllTools && len(ofTask) == 0 {
		return errors.New("the environment has no tools: remove `tools`, or give it your own functions")
	}
	for _, name := range th.TaskTools {
		if !hasTool(ofTask, name) {
			return fmt.Errorf("the environment has no tool %q: correct the name, or give `tools` the function itself", name)
		}
	}
	for _, tool := range ofTask {
		if th.AllTools || slices.Contains(th.TaskTools, tool.Name) {
			th.tools = append(th.tools, tool)
		}
	}
	for _, tool := range th.OwnTools {
		if hasTool(th.tools, tool.Name) {
			return fmt.Errorf("two tools are named %q: rename your function", tool.Name)
		}
		th.tools = append(th.tools, tool)
	}
	return nil
}

func hasTool(tools []rollout.ToolSchema, name string) bool {
	return slices.ContainsFunc(tools, func(tool rollout.ToolSchema) bool { return tool.Name == name })
}

// sampled is the result of one request. Without a turn, err says why.
type sampled struct {
	// turn is as Ask has returned it, and logged as the rollout gets it.
	turn, logged *rollout.Turn
	err          error
}

// sample asks for the next turn of a thread, and changes nothing. ahead counts the requests before it that have no reply yet.
func (qs *questions) sample(ctx context.Context, th *thread, ahead int) sampled {
	q := contexts.Question{
		Messages: th.messages, MaxTokens: th.MaxTokens, Untrained: !th.Train, Stop: th.Stop,
		Separate: th.apart, Tools: th.tools, Acts: th.acts(), Number: qs.taken + ahead + 1,
	}
	earlier := th.turns
	if !th.apart && ahead == 0 {
		earlier = qs.Turns // the question may go on from the one before
	}
	switch len(th.turns) {
	case 0:
		q.Begin = th.Begin
	case th.Steps:
		q.Messages = append(slices.Clip(q.Messages), rollout.User(agent.DefaultFinalInstruction))
	}
	// A reply that was sampled ahead may be thrown away, so the request gets a copy of the record.
	c := *qs.c
	c.Asked = &contexts.Asked{Turns: slices.Clip(qs.Turns)}
	if qs.affords == nil {
		c.Asked.Spent = qs.Spent + sampledIDs(qs.Turns) - sampledIDs(earlier)
	}
	turns, err := c.Ask(ctx, earlier, q)
	if len(turns) == len(earlier) {
		return sampled{err: err}
	}
	t := turns[len(earlier)]
	at := slices.IndexFunc(c.Asked.Turns, func(logged *rollout.Turn) bool { return logged.Fold == t.Fold })
	return sampled{turn: t, logged: c.Asked.Turns[at], err: err}
}

func sampledIDs(turns []*rollout.Turn) (n int) {
	for _, t := range turns {
		n += t.Context.Len() - t.PrefixLen
	}
	return n
}

// take adds a turn to its thread, and answers its calls if focus can.
func (qs *questions) take(ctx context.Context, th *thread, s sampled) (answer, error) {
	if s.turn == nil {
		return qs.withoutTurn(th, s.err)
	}
	var action rollout.Action
	if th.apart {
		action = s.turn.Transition.Action
	}
	qs.record(th, s)
	if s.err != nil && qs.affords != nil {
		return th.endedAs(rollout.StopPictureToken), nil // a search has no rollout that a token of pictures could end
	}
	if s.err != nil {
		qs.HasEnded = true
		return answer{Stop: rollout.StopPictureToken}, s.err
	}
	if len(th.turns) > th.Steps || action.Kind() == rollout.ActionText {
		return th.endedAs(qs.stopAfter(th, action)), nil
	}
	calls, _ := action.(rollout.Calls)
	own := 0
	for _, call := range calls.Calls {
		if hasTool(th.OwnTools, call.Name) {
			own++
		}
	}
	switch {
	case own > 0 && own == len(calls.Calls):
		return answer{Paused: th.number, Calls: th.answer().Calls}, nil
	case own > 0 || !th.acts() || th.lacksTool(calls):
		th.refuse(action, mixedCalls)
	case qs.EnvIsClosed:
		th.refuse(action, noStepsLeft)
	default:
		// The environment also gets a broken call, since it may count those.
		return answer{Paused: th.number}, qs.act(ctx, th)
	}
	return answer{Paused: th.number}, nil
}

// withoutTurn answers for a thread whose request has got no reply.
func (qs *questions) withoutTurn(th *thread, err error) (answer, error) {
	full, isFull := errors.AsType[*contexts.IncompleteError](err)
	_, refused := errors.AsType[*policy.TemplateError](err)
	stop := rollout.StopRefused
	if isFull {
		stop = full.Stop
	}
	switch {
	case len(th.turns) > 0 && (isFull || refused):
		// The model's own turns have led here, so the rollout must keep its reward.
		return answer{Truncated: true, Stop: stop, Earlier: forPython(th.messages[th.asked:]), Logprobs: []byte{}}, nil
	case isFull:
		return answer{NoRoom: full.Reasons[0], Stop: stop}, nil
	}
	return answer{}, qs.blameRefusal(th.line, err)
}

// record appends a turn to its thread, and to the turns of the step.
func (qs *questions) record(th *thread, s sampled) {
	qs.taken++
	switch len(th.turns) {
	case 0:
		th.number = qs.taken
	case th.Steps:
		th.add(rollout.User(agent.DefaultFinalInstruction))
	}
	th.add(*s.turn.Reply)
	th.turns = append(slices.Clip(th.turns), s.turn)
	qs.Turns = append(qs.Turns, s.logged)
}

func (th *thread) answer() answer {
	t := th.last()
	messages := forPython(th.messages[th.asked:])
	reply := len(messages) - 1
	return answer{
		Text: t.Reply.Content, Reasoning: t.Reply.Reasoning, Truncated: t.Finish == rollout.FinishLength,
		Calls: messages[reply].ToolCalls, Earlier: messages[:reply], Logprobs: packedLogprobs([]*rollout.Turn{t}),
	}
}

// lacksTool reports whether the environment might run a tool that the question was not given.
func (th *thread) lacksTool(calls rollout.Calls) bool {
	return !th.AllTools && slices.ContainsFunc(calls.Calls, func(c rollout.ToolCall) bool { return !hasTool(th.tools, c.Name) })
}

// refuse tells the model why nothing of its reply has run. A fault of the reply itself replaces the given reason.
func (th *thread) refuse(action rollout.Action, why string) {
	if invalid, ok := action.(rollout.Invalid); ok {
		th.add(rollout.User(invalid.Feedback))
		return
	}
	calls, _ := action.(rollout.Calls)
	for _, call := range calls.Calls {
		if !hasTool(th.tools, call.Name) {
			why = fmt.Sprintf(unknownTool, call.Name)
		}
	}
	for _, call := range calls.Calls {
		th.add(rollout.ToolResult(call, why))
	}
}

// act gives the action of the last turn to the environment of the task.
func (qs *questions) act(ctx context.Context, th *thread) error {
	answers, err := qs.c.Act(ctx, th.last())
	th.add(answers...)
	if err != nil {
		return fmt.Errorf("%s: %w", th.line, err)
	}
	return nil
}
