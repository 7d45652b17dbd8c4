package contexts

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/policy"
	"focus/rollout"
)

// List is several managers as one. Before a reply, the agent asks them in order whether to compact, each with the
// prompt that the earlier ones have left. Prompts, replies and actions go to the first manager, whose [Base] hands
// them to the next.
type List struct{ members []Member }

// Member is a manager of a [List].
type Member struct {
	Manager Manager
	// NoStep says that its compactions use none of the agent's steps.
	NoStep bool
}

// Members returns the managers of a list, or else m alone. The literal of a built-in manager with private
// options, such as Summarize{}, becomes what its constructor returns by default.
func Members(m Manager) []Member {
	if l, ok := m.(*List); ok {
		return l.Members()
	}
	m = asConstructed(m)
	_, noStep := m.(interface{ costsNoStep() })
	return []Member{{Manager: m, NoStep: noStep}}
}

// Combine returns the managers as one. At most one of them may cut replies into segments.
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

// WithoutStep returns m as a list whose compactions and segments cost no step.
func WithoutStep(m Manager) *List {
	members := Members(m)
	for i := range members {
		members[i].NoStep = true
	}
	return &List{members}
}

// Members returns the managers in order.
func (l *List) Members() []Member { return slices.Clone(l.members) }

// inList is the agent in Prepare, RecordReply and Apply of a list. [Base] finds the next manager in it.
type inList struct {
	Agent
	rest []Member
}

// nextInList returns the manager after the one that has got a, or nil, and the agent for it.
func nextInList(a Agent) (Manager, Agent) {
	l, ok := a.(inList)
	if !ok || len(l.rest) == 0 {
		return nil, nil
	}
	return l.rest[0].Manager, inList{l.Agent, l.rest[1:]}
}

// Prepare implements [Manager].
func (l *List) Prepare(rs rollout.State, a Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	return Base{}.Prepare(rs, inList{a, l.members}, tools)
}

// RecordReply implements [Manager].
func (l *List) RecordReply(rs rollout.State, p policy.Prompt, reply rollout.Message, a Agent) rollout.State {
	return Base{}.RecordReply(rs, p, reply, inList{a, l.members})
}

// Apply implements [Manager].
func (l *List) Apply(ctx context.Context, rs rollout.State, action rollout.Action, a Agent, turn Ending) (Applied, error) {
	return Base{}.Apply(ctx, rs, action, inList{a, l.members}, turn)
}

// implementing returns the managers that implement an interface.
func implementing[T any](l *List) (all []T) {
	for _, each := range l.members {
		if m, ok := each.Manager.(T); ok {
			all = append(all, m)
		}
	}
	return all
}

// Defaults has the lowest limit of the managers, a final answer if all want one, and the branch points of
// [BranchPointsOf]. Segments choose only the branch points.
func (l *List) Defaults() Defaults {
	all := AppendOnly{}.Defaults()
	if points, chosen := BranchPointsOf(l); chosen || points != (rollout.SparseCheckpoints{}) {
		all.BranchPoints = points
	}
	for _, each := range l.members {
		m, ok := each.Manager.(Defaulter)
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

// Segmentation implements [Segmenter].
func (l *List) Segmentation() (Segmentation, bool) {
	for _, m := range implementing[Segmenter](l) {
		if cut, ok := m.Segmentation(); ok {
			return cut, true
		}
	}
	return Segmentation{}, false
}

// Schemas returns the tools of all managers.
func (l *List) Schemas() (all []rollout.ToolSchema) {
	for _, m := range implementing[Schemer](l) {
		all = append(all, m.Schemas()...)
	}
	return all
}

// CheckPolicy returns the errors of all managers.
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

// Rehearse returns the errors of all managers.
func (l *List) Rehearse(ctx context.Context, rs rollout.State, a Agent) (err error) {
	for _, m := range implementing[Rehearser](l) {
		err = errors.Join(err, m.Rehearse(ctx, rs, a))
	}
	return err
}
