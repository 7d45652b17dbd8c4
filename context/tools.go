package contexts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/rollout"
)

// Operation is a tool with which the model changes its own context.
type Operation struct {
	Schema rollout.ToolSchema
	// Run changes the rollout. For a mistake of the model it returns an [Error] with a
	// message that the model reads. Any other error is an infrastructure failure.
	Run func(context.Context, OperationCall) (Operated, error)
}

// OperationCall is one call of an operation.
type OperationCall struct {
	// Rollout ends with the reply that makes the call. This reply must stay the last
	// message.
	Rollout   rollout.State
	Name      string
	Arguments json.RawMessage
	Agent     Agent
}

// Operated is a rollout after an operation.
type Operated struct {
	Rollout rollout.State
	// Result is what the model reads as the result of its call.
	Result string
	// Effect is a short name for the change. It is stored with the rewrite.
	Effect string
}

// The causes of the model-visible failures of context tools.
const (
	causeMixedCalls   = "mixed_context_calls"
	causeContextError = "context_error"
)

const mixedFeedback = "Not run: a reply either works on the task or on the context. Send the calls of one kind now and those of the other in a later reply."

const endingFeedback = "The context cannot be changed in the last reply."

// ContextTools lets the model change its own context by tool calls. A reply with such
// calls costs a step and does not advance the task.
type ContextTools struct {
	Base
	operations []Operation
}

// NewContextTools returns a manager with the given operations. Without any it offers
// [DropMessages] and [SummariseMessages].
func NewContextTools(operations ...Operation) (*ContextTools, error) {
	seen := map[string]bool{}
	for i, op := range operations {
		if op.Schema.Name == "" || op.Run == nil || seen[op.Schema.Name] {
			return nil, fmt.Errorf("context tools: operation %d, %q: needs a Run function and a unique name", i, op.Schema.Name)
		}
		seen[op.Schema.Name] = true
	}
	return &ContextTools{operations: append([]Operation(nil), operations...)}, nil
}

// Abilities has the tool of each operation, in order.
func (m *ContextTools) Abilities() Abilities {
	if m == nil {
		return abilitiesOfNil(m)
	}
	can := m.keepingAbilities(is[ContextTools])
	for _, op := range m.offered() {
		can.Schemas = append(can.Schemas, op.Schema)
	}
	can.Initialize = m.initialize
	return can
}

// initialize returns an error if an operation has the name of one of the task's tools.
func (m *ContextTools) initialize(ctx context.Context, rs rollout.State, a Agent) (rollout.State, error) {
	seen := map[string]bool{}
	for _, t := range a.Tools(rs) {
		if _, isOwn := m.find(t.Name); isOwn && seen[t.Name] {
			return rs, fmt.Errorf("context tools on task %s: two tools are named %q", rs.Task.ID, t.Name)
		}
		seen[t.Name] = true
	}
	return m.Base.initialize(ctx, rs, a)
}

func (m *ContextTools) find(name string) (Operation, bool) {
	for _, op := range m.offered() {
		if op.Schema.Name == name {
			return op, true
		}
	}
	return Operation{}, false
}

// Operation runs one operation. After an error the rollout is unchanged. The message of
// an [Error] is written for the model.
func (m *ContextTools) Operation(ctx context.Context, rs rollout.State, name string, arguments json.RawMessage, a Agent) (Operated, error) {
	op, ok := m.find(name)
	if !ok {
		return Operated{Rollout: rs}, &Error{fmt.Sprintf("there is no context operation %q", name)}
	}
	if listed, ok := a.(inList); ok {
		a = listed.Agent
	}
	done, err := op.Run(ctx, OperationCall{Rollout: rs, Name: name, Arguments: arguments, Agent: a})
	if err != nil {
		done.Rollout = rs
		return afterQuestions(done, err)
	}
	return done, err
}

// Apply runs the operations in a reply. A reply without operations goes to the
// environment. A reply that mixes operations with other calls is refused, and nothing
// runs.
func (m *ContextTools) Apply(ctx context.Context, rs rollout.State, action rollout.Action, a Agent, ending Ending) (Applied, error) {
	calls, _ := action.(rollout.Calls)
	own := 0
	for _, c := range calls.Calls {
		if _, ok := m.find(c.Name); ok {
			own++
		}
	}
	switch {
	case own == 0:
		return m.Base.Apply(ctx, rs, action, a, ending)
	case bool(ending):
		return m.Base.Apply(ctx, rs, rollout.Invalid{Status: rollout.ParseOK, Feedback: endingFeedback}, a, ending)
	case own < len(calls.Calls):
		return refuseMixed(rs, calls), nil
	}
	return m.operate(ctx, rs, calls, a)
}

func refuseMixed(rs rollout.State, calls rollout.Calls) Applied {
	tr := &rollout.Transition{Action: calls, ByManager: true, Failure: &rollout.Failure{Class: rollout.FailureVisible, Cause: causeMixedCalls}}
	for _, c := range calls.Calls {
		tr.Observations = append(tr.Observations, rollout.ToolResult(c, mixedFeedback))
	}
	return Applied{Rollout: rs.WithMessages(tr.Observations...), Transition: tr}
}

// operate runs the calls in order. It adds the results only at the end, because each
// operation expects the reply as the last message.
func (m *ContextTools) operate(ctx context.Context, rs rollout.State, calls rollout.Calls, a Agent) (Applied, error) {
	var results []rollout.Message
	var failure *rollout.Failure
	var effects []string
	for _, c := range calls.Calls {
		done, err := m.Operation(ctx, rs, c.Name, c.Arguments, a)
		result := done.Result
		if wrong, ok := errors.AsType[*Error](err); ok {
			result = wrong.Message
			failure = &rollout.Failure{Class: rollout.FailureVisible, Cause: causeContextError, Detail: wrong.Message}
		} else if err != nil {
			return Applied{}, fmt.Errorf("context operation %s: %w", c.Name, err)
		}
		if done.Rollout.ContextVersion > rs.ContextVersion && !slices.Contains(effects, done.Effect) {
			effects = append(effects, done.Effect)
		}
		rs = done.Rollout
		results = append(results, rollout.ToolResult(c, result))
	}
	out := Applied{Rollout: rs.WithMessages(results...), Effect: strings.Join(effects, ", ")}
	if failure != nil {
		out.Transition = &rollout.Transition{Action: calls, ByManager: true, Observations: results, Failure: failure}
	}
	return out, nil
}
