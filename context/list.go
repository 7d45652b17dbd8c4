package contexts

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/policy"
	"focus/rollout"
)

// List combines several context managers into one. Before a reply, the agent asks them in order whether to compact,
// each with the prompt that the earlier ones have left. Prompts, replies and actions go to the first manager, whose
// [Base] hands them to the next.
type List struct{ members []Member }

// Member is a manager of a [List].
type Member struct {
	Manager Manager
	// NoStep says that the manager's compactions do not count against the agent's MaxSteps.
	NoStep bool
}

// Members returns the managers of a list, or else m alone. The literal of a built-in manager with private
// options, such as Summarize{}, becomes what its constructor returns by default.
func Members(m Manager) []Member {
	if l, ok := m.(*List); ok {
		return l.Members()
	}
	m = asConstructed(m)
	_, noStep := As[interface{ costsNoStep() }](m)
	return []Member{{Manager: m, NoStep: noStep}}
}

// Combine returns several context managers as one [List]. At most one of them may cut replies into segments.
func Combine(managers ...Manager) (*List, error) {
	l := &List{}
	segmenter := -1
	for i, m := range managers {
		if m == nil {
			return nil, fmt.Errorf("context manager %d is nil", i)
		}
		_, cuts := SegmentationOf(m)
		if cuts && segmenter >= 0 {
			return nil, fmt.Errorf("the managers %d and %d both cut replies into segments: remove one", segmenter, i)
		}
		if cuts {
			segmenter = i
		}
		l.members = append(l.members, Members(m)...)
	}
	return l, nil
}

// WithoutStep returns a context manager as a list whose compactions and segments cost no step.
func WithoutStep(m Manager) *List {
	members := Members(m)
	for i := range members {
		members[i].NoStep = true
	}
	return &List{members}
}

// Members returns the context managers of the list, in order.
func (l *List) Members() []Member { return slices.Clone(l.members) }

// inList wraps the agent while a [List] passes Prepare, RecordReply or Apply from manager to manager. It carries the
// remaining managers, so that [Base] can call the next one.
type inList struct {
	Agent
	rest []Member
}

// nextInList returns the next manager of a list, and the agent to pass to it. It returns nil outside a list, and after
// the last manager.
func nextInList(a Agent) (Manager, Agent) {
	l, ok := a.(inList)
	if !ok || len(l.rest) == 0 {
		return nil, nil
	}
	return l.rest[0].Manager, inList{l.Agent, l.rest[1:]}
}

// Prepare passes the request for the next prompt through the managers of the list, from the first.
func (l *List) Prepare(rs rollout.State, a Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	return Base{}.Prepare(rs, inList{a, l.members}, tools)
}

// RecordReply passes a reply through the managers of the list, from the first, to add it to the conversation.
func (l *List) RecordReply(rs rollout.State, p policy.Prompt, reply rollout.Message, a Agent) rollout.State {
	return Base{}.RecordReply(rs, p, reply, inList{a, l.members})
}

// Apply passes an action through the managers of the list, from the first, and then to the environment.
func (l *List) Apply(ctx context.Context, rs rollout.State, action rollout.Action, a Agent, turn Ending) (Applied, error) {
	return Base{}.Apply(ctx, rs, action, inList{a, l.members}, turn)
}

// implementing returns the managers of a list that implement an interface.
func implementing[T any](l *List) (all []T) {
	for _, each := range l.members {
		if m, ok := As[T](each.Manager); ok {
			all = append(all, m)
		}
	}
	return all
}

// Defaults combines the defaults of the list's managers: the lowest token limit, a final answer if all want one, and
// the branch points of [BranchPointsOf]. A manager that cuts segments affects only the branch points.
func (l *List) Defaults() Defaults {
	all := AppendOnly{}.Defaults()
	if points, chosen := BranchPointsOf(l); chosen || points != (rollout.SparseCheckpoints{}) {
		all.BranchPoints = points
	}
	for _, each := range l.members {
		m, ok := As[Defaulter](each.Manager)
		if !ok {
			continue
		}
		d := m.Defaults()
		if _, cuts := SegmentationOf(each.Manager); cuts {
			continue
		}
		all.FinalAnswer = all.FinalAnswer && d.FinalAnswer
		if d.MaxTokens > 0 {
			all.MaxTokens = atMost(d.MaxTokens, all.MaxTokens)
		}
		if all.Action == "" {
			all.Action = d.Action
		}
	}
	return all
}

// Segmentation returns where the list cuts replies into segments, and false if none of its managers does.
func (l *List) Segmentation() (Segmentation, bool) {
	for _, m := range implementing[Segmenter](l) {
		if cut, ok := m.Segmentation(); ok {
			return cut, true
		}
	}
	return Segmentation{}, false
}

// Schemas returns the tools that the managers of the list offer to the model.
func (l *List) Schemas() (all []rollout.ToolSchema) {
	for _, m := range implementing[Schemer](l) {
		all = append(all, m.Schemas()...)
	}
	return all
}

// CheckPolicy asks each manager of the list whether it can work with a policy, and joins their errors.
func (l *List) CheckPolicy(p policy.Policy) (err error) {
	for _, m := range implementing[PolicyChecker](l) {
		err = errors.Join(err, m.CheckPolicy(p))
	}
	return err
}

// Initialize lets each manager prepare the rollout, in order.
func (l *List) Initialize(ctx context.Context, rs rollout.State, a Agent) (_ rollout.State, err error) {
	for _, m := range implementing[Initializer](l) {
		rs, err = m.Initialize(ctx, rs, a)
		if err != nil {
			return rs, err
		}
	}
	return rs, nil
}

// Rehearse lets each manager of the list check before the run that its compactions can start, and joins their errors.
func (l *List) Rehearse(ctx context.Context, rs rollout.State, a Agent) (err error) {
	for _, m := range implementing[Rehearser](l) {
		err = errors.Join(err, m.Rehearse(ctx, rs, a))
	}
	return err
}
