package gateway

import (
	"context"
	"fmt"
	"reflect"

	contexts "focus/context"
	"focus/policy"
	"focus/rollout"
)

// checkHandsOver refuses a context manager that changes a made-up turn in its Prepare, RecordReply or Apply. A program
// takes its turns itself, so nothing would call these methods.
func checkHandsOver(m contexts.Manager, a contexts.Agent) error {
	want, err := traceOfTurn(contexts.Base{}, a)
	if err != nil {
		return err
	}
	got, err := traceOfTurn(m, a)
	if err != nil || !reflect.DeepEqual(want, got) {
		return fmt.Errorf("the manager %T has its own Prepare, RecordReply or Apply, which nothing calls for a program: make its changes in Compact", m)
	}
	return nil
}

// traceOfTurn passes a made-up turn through a manager. It returns what the next manager gets, and what comes back.
func traceOfTurn(m contexts.Manager, a contexts.Agent) (trace []any, err error) {
	defer func() {
		// A method of the user can panic here, because the rollout has no environment.
		if cause := recover(); cause != nil {
			err = fmt.Errorf("try a turn: %v", cause)
		}
	}()
	next := &witness{}
	list, err := contexts.Combine(m, next)
	if err != nil {
		return nil, err
	}
	s := rollout.NewState(rollout.Task{}, []rollout.Message{rollout.User("This task is made up.")}, nil, nil)
	prompt, err := list.Prepare(s, a, nil)
	if err != nil {
		return nil, err
	}
	s = list.RecordReply(s, prompt, rollout.Assistant("This reply is made up."), a)
	applied, err := list.Apply(context.Background(), s, rollout.Calls{}, a, false)
	return append(next.got, prompt, applied.Rollout.Messages.AppendTo(nil), applied.Transition), err
}

// witness stands in for the policy and the environment at the end of a list, and keeps what it gets.
type witness struct {
	contexts.Base
	got []any
}

func (w *witness) Prepare(s rollout.State, _ contexts.Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	w.got = append(w.got, s.Messages.AppendTo(nil), tools)
	return policy.Prompt{}, nil
}

func (w *witness) Apply(_ context.Context, s rollout.State, action rollout.Action, _ contexts.Agent, _ contexts.Ending) (contexts.Applied, error) {
	w.got = append(w.got, s.Messages.AppendTo(nil), action)
	result := rollout.ToolResult(rollout.ToolCall{ID: "0", Name: "made_up"}, "This result is made up.")
	return contexts.Applied{Rollout: s.WithMessages(result), Transition: &rollout.Transition{Observations: []rollout.Message{result}}}, nil
}
