package gateway

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	contexts "focus/context"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

// exchange is a turn of a conversation: the state before its reply, the reply, and the messages that follow it.
type exchange struct {
	before  rollout.State
	reply   rollout.Message
	results []rollout.Message
}

// madeUpExchange shows most faults before the run.
func madeUpExchange() exchange {
	return exchange{
		before:  rollout.NewState(rollout.Task{}, []rollout.Message{rollout.User("This task is made up.")}, nil, nil),
		reply:   rollout.Assistant("This reply is made up."),
		results: []rollout.Message{rollout.ToolResult(rollout.ToolCall{ID: "0", Name: "made_up"}, "This result is made up.")},
	}
}

// checkTurns stops the job if a user's manager would have changed the next prompt, or a turn among the last messages
// of a state.
func (f *folder) checkTurns(ctx context.Context, s rollout.State, added int) error {
	if len(f.unvouched) == 0 {
		return nil
	}
	turns := []exchange{{before: s}}
	end := s.Messages.Len()
	for i := end - 1; i >= max(0, s.Messages.Len()-added); i-- {
		if reply := s.Messages.At(i); reply.Role == rollout.RoleAssistant {
			before := s
			before.Messages = s.Messages.Truncate(i)
			turns = append(turns, exchange{before, reply, s.Messages.Truncate(end).From(i + 1)})
			end = i
		}
	}
	for _, m := range f.unvouched {
		for _, turn := range turns {
			if err := checkHandsOver(ctx, m, f.Agent, turn); err != nil {
				return blame.Mark(blame.Job, err)
			}
		}
	}
	return nil
}

// checkHandsOver refuses a context manager that changes a turn in its Prepare, RecordReply or Apply. A program takes
// its turns itself, so these methods have no effect.
func checkHandsOver(ctx context.Context, m contexts.Manager, a contexts.Agent, turn exchange) error {
	want, err := traceOfTurn(ctx, contexts.Base{}, a, turn)
	if err != nil {
		return err
	}
	got, err := traceOfTurn(ctx, m, a, turn)
	if err != nil || !reflect.DeepEqual(want, got) {
		return fmt.Errorf("the manager %T has its own Prepare, RecordReply or Apply, which cannot change the turns of a program: make its changes in Compact", m)
	}
	return nil
}

// traceOfTurn passes a turn through a manager, or only its prompt if it has no reply yet. It returns what the next
// manager gets, and what comes back.
func traceOfTurn(ctx context.Context, m contexts.Manager, a contexts.Agent, turn exchange) (trace []any, err error) {
	defer func() {
		// A method of the user can panic here, because the rollout has no environment.
		if cause := recover(); cause != nil {
			err = fmt.Errorf("try a turn: %v", cause)
		}
	}()
	next := &witness{results: turn.results}
	list, err := contexts.Combine(m, next)
	if err != nil {
		return nil, err
	}
	prompt, err := list.Prepare(turn.before, a, turn.before.Tools)
	if err != nil || turn.reply.Role != rollout.RoleAssistant {
		return append(next.got, prompt), err
	}
	s := list.RecordReply(turn.before, prompt, turn.reply, a)
	applied, err := list.Apply(context.WithoutCancel(ctx), s, rollout.Calls{Calls: turn.reply.ToolCalls}, a, false)
	return append(next.got, prompt, applied.Rollout.Messages.AppendTo(nil), applied.Transition), err
}

// witness stands in for the policy and the environment at the end of a list, and keeps what it gets.
type witness struct {
	contexts.Base
	results []rollout.Message
	got     []any
}

func (w *witness) Prepare(s rollout.State, _ contexts.Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	w.got = append(w.got, s.Messages.AppendTo(nil), tools)
	return policy.Prompt{}, nil
}

func (w *witness) Apply(_ context.Context, s rollout.State, action rollout.Action, _ contexts.Agent, _ contexts.Ending) (contexts.Applied, error) {
	w.got = append(w.got, s.Messages.AppendTo(nil), action)
	return contexts.Applied{Rollout: s.WithMessages(w.results...), Transition: &rollout.Transition{Observations: slices.Clone(w.results)}}, nil
}
