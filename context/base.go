package contexts

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/internal/host/account"
	"focus/policy"
	"focus/rollout"
)

// Base has the default behaviour of a manager. Embed it. In a [List], its Prepare, RecordReply and Apply hand
// over to the next manager.
type Base struct {
	// Trigger decides when to compact; nil means never, unless the manager has its own
	// ShouldCompact. A manager with a trigger needs its own Compact.
	Trigger Trigger
}

// Prepare continues the ids of the last turn of this context version, if there is one
// and the policy can do that. Otherwise it renders the whole conversation.
func (Base) Prepare(rs rollout.State, a Agent, tools []rollout.ToolSchema) (_ policy.Prompt, err error) {
	if next, rest := nextInList(a); next != nil {
		return next.Prepare(rs, rest, tools)
	}
	defer blame.InPolicy.Catch(&err)
	prev, can := continued(rs), a.Abilities()
	if prev == nil || can.Continue == nil {
		return a.Policy().Prepare(rs.Messages.AppendTo(nil), tools)
	}
	if can.Borrows == nil || !can.Borrows(can.Continue) {
		return can.Continue(prev, rs.Messages.AppendTo(nil), tools)
	}
	list := messageLists.Get().(*[]rollout.Message)
	defer messageLists.Put(list)
	*list = rs.Messages.AppendTo((*list)[:0])
	return can.Continue(prev, *list, tools)
}

// messageLists saves a new list of all messages in each turn.
var messageLists = sync.Pool{New: func() any { return new([]rollout.Message) }}

// continued returns the turn that the next prompt continues. It returns nil when the
// conversation is new or has been replaced.
func continued(rs rollout.State) *rollout.Turn {
	var last *rollout.Turn
	for last = range rs.Backward() {
		// A fold after which nothing was changed covers no message, and the task goes on from the turn before it.
		if last.Tag != rollout.TagFold || last.Covers > 0 {
			break
		}
	}
	if last == nil || last.ContextVersion != rs.ContextVersion || last.Covers == 0 {
		return nil
	}
	if last.Begun > 0 && len(last.Sampled()) == 0 {
		// The last segment had no room for an id, and a renderer needs the id with which the reply ends.
		whole := *last
		whole.PrefixLen = max(0, last.PrefixLen-last.Begun)
		return &whole
	}
	return last
}

// RecordReply appends the reply.
func (Base) RecordReply(rs rollout.State, p policy.Prompt, reply rollout.Message, a Agent) rollout.State {
	if next, rest := nextInList(a); next != nil {
		return next.RecordReply(rs, p, reply, rest)
	}
	return rs.WithMessages(reply)
}

// Apply gives the action to the environment and appends the observations.
func (Base) Apply(ctx context.Context, rs rollout.State, action rollout.Action, a Agent, ending Ending) (_ Applied, err error) {
	if next, rest := nextInList(a); next != nil {
		return next.Apply(ctx, rs, action, rest, ending)
	}
	defer blame.InEnvironment.Catch(&err)
	defer account.Begin(ctx, account.Environment).End()
	apply := a.Env().Step
	if ending {
		apply = a.Env().Finish
	}
	w, tr, err := apply(ctx, env.Session{State: rs.Env, Workspace: rs.Workspace}, action)
	if err != nil {
		return Applied{}, err
	}
	rs.Env, rs.Workspace = w.State, w.Workspace
	return Applied{Rollout: rs.WithMessages(tr.Observations...), Transition: tr}, nil
}

// ShouldCompact reports whether the trigger fires.
func (b Base) ShouldCompact(rs rollout.State, p policy.Prompt, a Agent) bool {
	return !noteProbe(a) && b.Trigger != nil && b.Trigger.Fires(TriggerInput{Prompt: p.Tokens, State: rs.Env, rollout: new(rs), agent: a})
}

// Compact declines a compaction by hand. Any other call stops the job, because the manager has asked for a compaction
// that it cannot make.
func (Base) Compact(_ context.Context, c Compaction) (Result, error) {
	if noteProbe(c.Agent) || c.Reason == ReasonManual {
		return Result{}, ErrDeclined
	}
	return Result{}, blame.Mark(blame.Job, errors.New("the context manager has a trigger or a ShouldCompact, but no Compact method: add one"))
}

// Abilities has the usual defaults, and what follows from the trigger. CheckPolicy, Initialize, Relieve, MustRelieve
// and TokenLimit are never nil, so your own function can call them.
func (b Base) Abilities() Abilities {
	trigger := abilitiesOfTrigger(b.Trigger)
	return Abilities{
		Defaults:    Defaults{FinalAnswer: true, BranchPoints: defaultBranchPoints{}},
		CheckPolicy: func(policy.Policy) error { return trigger.fault },
		Initialize:  b.initialize,
		Compacts:    b.Trigger != nil, WhenFull: b.Trigger != nil,
		Relieve: b.relieve, MustRelieve: b.mustRelieve, ReadsCounters: trigger.ReadsCounters,
		TokenLimit:   func(a Agent) int { return b.tokenLimits(a).target },
		lacksCompact: is[Base],
	}
}

// foldingAbilities are those of a built-in manager that compacts, which it also does if the context is almost full.
func (b Base) foldingAbilities() Abilities {
	can := b.Abilities()
	can.WhenTight = can.WhenFull
	return can
}

// keepingAbilities are those of a built-in manager without a Compact of its own. isItself tells it from its wrappers.
func (b Base) keepingAbilities(isItself func(Manager) bool) Abilities {
	can := b.Abilities()
	can.lacksCompact = isItself
	return can
}

// initialize lets the trigger check that the environment's state has what it reads.
func (b Base) initialize(_ context.Context, rs rollout.State, _ Agent) (rollout.State, error) {
	if check := abilitiesOfTrigger(b.Trigger).Check; check != nil {
		if err := check(rs.Env); err != nil {
			return rs, fmt.Errorf("context trigger on task %s: %w", rs.Task.ID, err)
		}
	}
	return rs, nil
}

// relieve lets the trigger reset the state that made it fire.
func (b Base) relieve(state any) (any, error) {
	if relieve := abilitiesOfTrigger(b.Trigger).Relieve; relieve != nil {
		return relieve(state)
	}
	return state, nil
}
