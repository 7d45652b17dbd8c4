package contexts

import (
	"cmp"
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

// OnlyAppends reports whether the manager is known to only append to the conversation between two compactions. That is
// not known of a user's manager, which may add a reminder or shorten a tool result.
func (m Member) OnlyAppends() bool {
	vouches := AbilitiesOf(m.Manager).OnlyAppends
	return m.Manager == nil || vouches != nil && vouches(m.Manager)
}

// Members returns the managers of a list, in order, or else m alone.
func Members(m Manager) []Member {
	if l, ok := m.(*List); ok && l != nil {
		return slices.Clone(l.members)
	}
	return []Member{{Manager: m, NoStep: AbilitiesOf(m).NoStep}}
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

// handingOver returns the agent that leads a call through the managers of the list. If the list is wrapped and stands
// in another one, the rest of that follows.
func (l *List) handingOver(a Agent) Agent {
	if outer, ok := a.(inList); ok {
		return inList{outer.Agent, slices.Concat(l.members, outer.rest)}
	}
	return inList{a, l.members}
}

// Prepare passes the request for the next prompt through the managers of the list, from the first.
func (l *List) Prepare(rs rollout.State, a Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	return Base{}.Prepare(rs, l.handingOver(a), tools)
}

// RecordReply passes a reply through the managers of the list, from the first, to add it to the conversation.
func (l *List) RecordReply(rs rollout.State, p policy.Prompt, reply rollout.Message, a Agent) rollout.State {
	return Base{}.RecordReply(rs, p, reply, l.handingOver(a))
}

// Apply passes an action through the managers of the list, from the first, and then to the environment.
func (l *List) Apply(ctx context.Context, rs rollout.State, action rollout.Action, a Agent, turn Ending) (Applied, error) {
	return Base{}.Apply(ctx, rs, action, l.handingOver(a), turn)
}

// ShouldCompact returns false, because the agent asks each manager of the list itself.
func (*List) ShouldCompact(rs rollout.State, p policy.Prompt, a Agent) bool {
	return Base{}.ShouldCompact(rs, p, a)
}

// Compact declines, because the agent calls each manager of the list itself.
func (*List) Compact(_ context.Context, c Compaction) (Result, error) {
	noteProbe(c.Agent)
	return Result{}, ErrDeclined
}

// Abilities has the tools, the segments and the checks of all managers of the list. The rules of a compaction stay
// with each of its Members.
func (l *List) Abilities() Abilities {
	if l == nil {
		return abilitiesOfNil(l)
	}
	all := Abilities{
		Defaults: l.defaults(), CheckPolicy: l.checkPolicy, Initialize: l.initialize, Rehearse: l.rehearse,
		Members: Members(l), lacksCompact: is[List],
	}
	for can := range l.abilities {
		all.Schemas = append(all.Schemas, can.Schemas...)
		all.Segmentation = cmp.Or(all.Segmentation, can.Segmentation)
	}
	all.Compacts = slices.ContainsFunc(l.members, func(each Member) bool { return Compacts(each.Manager) })
	return all
}

// abilities yields those of each manager, in order.
func (l *List) abilities(yield func(Abilities) bool) {
	for _, each := range l.members {
		if !yield(AbilitiesOf(each.Manager)) {
			return
		}
	}
}

// defaults combines the defaults of the list's managers: the lowest token limit, a final answer if all want one, and
// the branch points of [BranchPointsOf]. A manager that cuts segments affects only the branch points.
func (l *List) defaults() Defaults {
	all := Defaults{FinalAnswer: true, BranchPoints: defaultBranchPoints{}}
	if points, chosen := BranchPointsOf(l); chosen || points != (rollout.SparseCheckpoints{}) {
		all.BranchPoints = points
	}
	for can := range l.abilities {
		if can.Segmentation != nil {
			continue
		}
		d := can.Defaults
		all.FinalAnswer = all.FinalAnswer && d.FinalAnswer
		if d.MaxTokens > 0 {
			all.MaxTokens = atMost(d.MaxTokens, all.MaxTokens)
		}
		all.Action = cmp.Or(all.Action, d.Action)
	}
	return all
}

// checkPolicy asks each manager of the list whether it can work with a policy, and joins their errors.
func (l *List) checkPolicy(p policy.Policy) (err error) {
	for can := range l.abilities {
		if can.CheckPolicy != nil {
			err = errors.Join(err, can.CheckPolicy(p))
		}
	}
	return err
}

// initialize lets each manager prepare the rollout, in order.
func (l *List) initialize(ctx context.Context, rs rollout.State, a Agent) (_ rollout.State, err error) {
	for can := range l.abilities {
		if can.Initialize == nil {
			continue
		}
		rs, err = can.Initialize(ctx, rs, a)
		if err != nil {
			return rs, err
		}
	}
	return rs, nil
}

// rehearse lets each manager of the list check before the run that its compactions can start, and joins their errors.
func (l *List) rehearse(ctx context.Context, rs rollout.State, a Agent) (err error) {
	for can := range l.abilities {
		if can.Rehearse != nil {
			err = errors.Join(err, can.Rehearse(ctx, rs, a))
		}
	}
	return err
}
