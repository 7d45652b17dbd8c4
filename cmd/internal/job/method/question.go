package method

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/policy"
	"focus/rollout"
)

// This file samples the replies to one call of `ask`, turn by turn. questions.go decides which calls are sampled at the
// same time.

const (
	mixedCalls  = "Not run: these tools cannot be called in one reply. Call them one after the other."
	unknownTool = "Not run: there is no tool %q here."
	noStepsLeft = "Not run: no steps are left."
)

// question is a request from Python: a new call of `ask`, or the Results of the user's tools with which the question
// numbered Paused continues.
type question struct {
	Messages  []item
	MaxTokens int `json:"max_tokens"`
	Train     bool
	Model     string
	Begin     string
	Stop      []string
	// TaskTools names the tools of the environment that the model may call, and AllTools allows all of them. OwnTools
	// are the user's functions, which Python runs.
	TaskTools []string             `json:"task_tools"`
	AllTools  bool                 `json:"all_tools"`
	OwnTools  []rollout.ToolSchema `json:"own_tools"`
	// Steps is the most replies whose tool calls are run.
	Steps int

	Paused  int
	Results []string
	// Within has the numbers of the paused questions from whose tools this question was asked.
	Within []int
}

func (q *question) acts() bool { return q.Steps > 0 && (q.AllTools || len(q.TaskTools) > 0) }

// answer is what a call of `ask` returns to Python: the model's last reply, or in NoRoom the reason why there is none.
type answer struct {
	Text      string     `json:"text"`
	Reasoning string     `json:"reasoning"`
	Truncated bool       `json:"truncated"`
	NoRoom    string     `json:"no_room,omitempty"`
	Calls     []chatCall `json:"calls,omitempty"`
	// Logprobs has a little-endian float32 for each sampled token of the reply. It is nil if the model gives none.
	Logprobs []byte `json:"logprobs,omitzero"`
	// Stop says why the question has ended. It is empty while the question goes on.
	Stop rollout.StopReason `json:"stop,omitempty"`
	// Earlier has the replies and tool results between the question and its last reply.
	Earlier []chatMessage[any] `json:"earlier,omitempty"`
	// Paused is set to the number of the question if it waits for Python to run the tool calls in Calls.
	Paused int `json:"paused,omitempty"`
	// Wait tells Python to send the question again later, because another question is using the environment or scores
	// must be answered first.
	Wait bool `json:"wait,omitempty"`
}

// thread is a call of `ask` in progress, with its conversation so far. A copy of a thread can be changed without
// changing the original.
type thread struct {
	question
	line string
	// messages is the conversation so far, and asked is the number of messages at its start that the user's code has
	// passed.
	messages []rollout.Message
	asked    int
	tools    []rollout.ToolSchema
	// apart sets [contexts.Question].Separate: the thread has its own conversation and training sequence, as a sub-agent
	// has. Only such a thread can have several turns.
	apart bool
	// turns has the thread's turns as they were sampled. number identifies the thread: it is the position of its first
	// turn among the turns of all questions, counted from 1.
	turns  []*rollout.Turn
	number int
}

func (th *thread) add(messages ...rollout.Message) {
	th.messages = append(slices.Clip(th.messages), messages...)
}

func (th *thread) last() *rollout.Turn { return th.turns[len(th.turns)-1] }

// checkTools refuses the tools that a question asks for, if no rollout could have them. ofTask are those that the
// environment offers now. That it lacks one for the moment is no error, because the model can cause that.
func (th *thread) checkTools(can env.Abilities, ofTask []rollout.ToolSchema) error {
	known := slices.Concat(can.Tools, ofTask)
	isFixed := !can.ToolsVary && !can.RowTools
	if th.AllTools && len(known) == 0 && !can.ToolsVary {
		return errors.New("the environment has no tools: remove `tools`, or give it your own functions")
	}
	for _, name := range th.TaskTools {
		if isFixed && !hasTool(known, name) {
			return fmt.Errorf("the environment has no tool %q: correct the name, or give `tools` the function itself", name)
		}
	}
	for i, tool := range th.OwnTools {
		if hasTool(th.OwnTools[:i], tool.Name) || th.wants(tool.Name) && hasTool(known, tool.Name) {
			return fmt.Errorf("two tools are named %q: rename your function", tool.Name)
		}
	}
	return nil
}

// wants reports whether the question asks for a tool of the environment.
func (th *thread) wants(name string) bool { return th.AllTools || slices.Contains(th.TaskTools, name) }

// chooseTools sets the tools that the question's next prompt offers: the chosen tools of the environment, and the
// user's own functions.
func (th *thread) chooseTools(ofTask []rollout.ToolSchema) {
	th.tools = []rollout.ToolSchema{}
	for _, tool := range ofTask {
		if th.wants(tool.Name) && !hasTool(th.OwnTools, tool.Name) {
			th.tools = append(th.tools, tool)
		}
	}
	th.tools = append(th.tools, th.OwnTools...)
}

func hasTool(tools []rollout.ToolSchema, name string) bool {
	return slices.ContainsFunc(tools, func(tool rollout.ToolSchema) bool { return tool.Name == name })
}

// sampled is the result of one request to the policy. If it has no turn, err says why.
type sampled struct {
	// turn is the turn as [contexts.Compaction.Ask] returned it, and logged is the same turn as the rollout records it.
	turn, logged *rollout.Turn
	err          error
}

// sample asks the policy for the next turn of a thread, and changes no state. ahead is the number of requests that were
// sent together with this one and come before it.
func (qs *questions) sample(ctx context.Context, th *thread, ahead int) sampled {
	q := contexts.Question{
		Messages: th.messages, MaxTokens: th.MaxTokens, Untrained: !th.Train, Stop: th.Stop,
		Separate: th.apart, Tools: th.tools, Acts: th.acts(), Number: qs.taken + ahead + 1,
	}
	earlier := th.turns
	if !th.apart && ahead == 0 {
		earlier = qs.Turns // the question may continue the conversation of the previous question
	}
	switch len(th.turns) {
	case 0:
		q.Begin = th.Begin
	case th.Steps:
		q.Messages = append(slices.Clip(q.Messages), rollout.User(agent.DefaultFinalInstruction))
	}
	// A reply that was sampled ahead of its turn may be thrown away, so the request gets its own copy of the list of
	// turns. It is the only request in that record, so it is in order.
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

// take adds a sampled turn to its thread. It then ends the thread, or refuses the turn's tool calls, or runs them in
// the environment, or pauses the thread for Python to run them.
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
		// a sampled image token ends only the question, because a search asks outside any rollout
		return th.endedAs(rollout.StopPictureToken), nil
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
		// The environment also gets a malformed tool call, because it may count such calls.
		return answer{Paused: th.number}, qs.act(ctx, th)
	}
	return answer{Paused: th.number}, nil
}

// withoutTurn returns the answer for a thread that got no reply, for example because its conversation does not fit the
// context length.
func (qs *questions) withoutTurn(th *thread, err error) (answer, error) {
	full, isFull := errors.AsType[*contexts.IncompleteError](err)
	_, refused := errors.AsType[*policy.TemplateError](err)
	stop := rollout.StopRefused
	if isFull {
		stop = full.Stop
	}
	switch {
	case len(th.turns) > 0 && (isFull || refused):
		// The model's own turns have made the conversation unusable. That is a truncation and no failure, so the
		// rollout keeps its reward.
		return answer{Truncated: true, Stop: stop, Earlier: forPython(th.messages[th.asked:]), Logprobs: []byte{}}, nil
	case isFull:
		return answer{NoRoom: full.Reasons[0], Stop: stop}, nil
	}
	return answer{}, qs.blameRefusal(th.line, err)
}

// record appends a sampled turn to its thread, and to the list of the turns of all questions.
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

// lacksTool reports whether a reply calls a tool that the question does not offer, and that the environment might run
// all the same.
func (th *thread) lacksTool(calls rollout.Calls) bool {
	return !th.AllTools && slices.ContainsFunc(calls.Calls, func(c rollout.ToolCall) bool { return !hasTool(th.tools, c.Name) })
}

// refuse adds the messages that tell the model why none of its tool calls has run. If the reply is malformed or names
// an unknown tool, the model reads that in place of why.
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

// act runs the tool calls of a thread's last reply in the task's environment, and appends the observations to the
// thread.
func (qs *questions) act(ctx context.Context, th *thread) error {
	answers, err := qs.c.Act(ctx, th.last())
	th.add(answers...)
	if err != nil {
		return fmt.Errorf("%s: %w", th.line, err)
	}
	return nil
}
