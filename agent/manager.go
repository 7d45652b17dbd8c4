package agent

import (
	"context"
	"fmt"
	"slices"

	contexts "focus/context"
	"focus/policy"
	"focus/rollout"
)

// abilities has the optional methods of a context manager, beyond [contexts.Manager]. A function is nil
// if the manager lacks it.
type abilities struct {
	defaults    contexts.Defaults
	tools       []rollout.ToolSchema
	checkPolicy func(policy.Policy) error
	initialize  func(context.Context, rollout.State, contexts.Agent) (rollout.State, error)
	compactors  []compactor
	// plans says that at least one context manager plans its folds ahead, so that its notes can be
	// written in the background.
	plans bool
	// faults are the reasons why no agent can use the context manager.
	faults []error
}

// compactor is a context manager that compacts, alone or at a position of a list.
type compactor struct {
	contexts.Compactor
	foldRules
	position             int
	noMessages           bool
	relieve              func(state any) (any, error)
	tokenLimit, maxNotes func(contexts.Agent) int
	planner              planner
}

// abilitiesOf asks a context manager once for all its optional interfaces, so that the agent's loop needs
// no type assertions.
func abilitiesOf(manager contexts.Manager) *abilities {
	can := &abilities{defaults: contexts.AppendOnly{}.Defaults()}
	if m, ok := manager.(contexts.Defaulter); ok {
		can.defaults = m.Defaults()
	}
	if m, ok := manager.(contexts.Schemer); ok {
		can.tools = m.Schemas()
	}
	if m, ok := manager.(contexts.PolicyChecker); ok {
		can.checkPolicy = m.CheckPolicy
	}
	if m, ok := manager.(contexts.Initializer); ok {
		can.initialize = m.Initialize
	}
	for position, member := range contexts.Members(manager) {
		if _, hides := member.Manager.(interface{ Members() []contexts.Member }); hides {
			can.faults = append(can.faults, fmt.Errorf("the context manager %T embeds a list: combine it with the managers of that list instead", member.Manager))
		}
		switch m := member.Manager.(type) {
		case contexts.Compactor:
			can.compactors = append(can.compactors, newCompactor(m, member, position))
		case interface{ HasTrigger() bool }:
			if m.HasTrigger() {
				can.faults = append(can.faults, fmt.Errorf("the context manager %T has a trigger but no Compact method", m))
			}
		}
	}
	can.plans = slices.ContainsFunc(can.compactors, func(c compactor) bool { return c.planner != nil })
	return can
}

func newCompactor(manager contexts.Compactor, member contexts.Member, position int) compactor {
	c := compactor{Compactor: manager, position: position}
	c.whenFull = hasTrigger(member.Manager)
	if m, ok := manager.(contexts.OverflowCompactor); ok {
		c.whenFull = m.CompactsOnOverflow()
		c.whenTight = c.whenFull
	}
	var schedule contexts.Schedule
	if m, ok := manager.(contexts.Scheduler); ok {
		schedule = m.Schedule()
	}
	c.inReply = schedule.InReply
	c.noMessages = schedule.NoMessages
	switch {
	case member.NoStep:
		c.cost = noStep
	case schedule.StepOnlyIfAsked:
		c.cost = stepIfAsked
	}
	if m, ok := manager.(contexts.Reliever); ok {
		c.relieve = m.Relieve
	}
	if m, ok := manager.(interface{ TokenLimit(contexts.Agent) int }); ok {
		c.tokenLimit = m.TokenLimit
	}
	if m, ok := manager.(interface{ MaxNotesTokens(contexts.Agent) int }); ok {
		c.maxNotes = m.MaxNotesTokens
		// A manager can plan ahead only if the limit of its notes is known, because these tokens must be reserved.
		c.planner, _ = manager.(planner)
	}
	return c
}

// hasTrigger reports whether a context manager, or a member of its list, compacts and has a trigger. A manager that
// does not embed [contexts.Base] counts as having one. A manager with only its own ShouldCompact decides alone, so a
// full context does not call its Compact.
func hasTrigger(m contexts.Manager) bool {
	return slices.ContainsFunc(contexts.Members(m), func(each contexts.Member) bool {
		_, compacts := each.Manager.(contexts.Compactor)
		t, tells := each.Manager.(interface{ HasTrigger() bool })
		return compacts && (!tells || t.HasTrigger())
	})
}
