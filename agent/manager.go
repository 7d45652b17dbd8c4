package agent

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	contexts "focus/context"
	"focus/policy"
	"focus/rollout"
)

// abilities is what the agent has read from its context manager, once.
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

// compactor is a context manager that may compact, alone or at a position of a list.
type compactor struct {
	contexts.Compactor
	foldRules
	position int
	can      *contexts.Abilities
	// wrapsPlanner says that a wrapper may edit the messages before the manager that plans gets them.
	wrapsPlanner bool
}

func abilitiesOf(manager contexts.Manager) *abilities {
	can := contexts.AbilitiesOf(manager)
	all := &abilities{defaults: can.Defaults, tools: can.Schemas, checkPolicy: can.CheckPolicy, initialize: can.Initialize}
	for position, member := range contexts.Members(manager) {
		all.faults = append(all.faults, managerFault(member.Manager))
		if m, ok := contexts.CompactorOf(member.Manager); ok {
			all.compactors = append(all.compactors, newCompactor(m, member, position))
		}
	}
	all.plans = slices.ContainsFunc(all.compactors, func(c compactor) bool { return c.can.Plan != nil })
	return all
}

func newCompactor(methods contexts.Compactor, member contexts.Member, position int) compactor {
	can := contexts.AbilitiesOf(member.Manager)
	rules := foldRules{inReply: can.InReply, whenFull: can.WhenFull, whenTight: can.WhenTight}
	switch {
	case member.NoStep:
		rules.cost = noStep
	case can.StepOnlyIfAsked:
		rules.cost = stepIfAsked
	}
	return compactor{Compactor: methods, foldRules: rules, position: position, can: &can, wrapsPlanner: wrapsPlanner(member.Manager, &can)}
}

// wrapsPlanner reports whether m has its Plan from a manager inside it. A pointer to a manager is no wrapper.
func wrapsPlanner(m contexts.Manager, can *contexts.Abilities) bool {
	if can.Plan == nil || can.Planner == nil {
		return false
	}
	outer, planner := reflect.TypeOf(m), reflect.TypeOf(can.Planner)
	return outer != planner && outer != reflect.PointerTo(planner)
}

// managerFault returns an error if a member of a list, or a single manager, would not work as it was written.
func managerFault(m contexts.Manager) error {
	if method, step := uncalledMethod(m); method != "" {
		return fmt.Errorf("the context manager %T has the method %s, which nothing calls: remove or rename it, and give the manager a method Abilities that %s; see `go doc focus/context.Abilities`", m, method, step)
	}
	if err := (contexts.Member{Manager: m}).Check(); err != nil {
		return err
	}
	can := contexts.AbilitiesOf(m)
	_, compacts := contexts.CompactorOf(m)
	// PrefixSummary drops its plan if a wrapper has edited the messages. That is not known of a user's manager.
	_, noticesEdits := can.Planner.(*contexts.PrefixSummary)
	switch {
	case slices.ContainsFunc(can.Members, isCompactor):
		return fmt.Errorf("the context manager %T embeds a list, which Combine and WithoutStep make: wrap the managers of that list, or combine it with them", m)
	case can.WhenFull && !compacts:
		return fmt.Errorf("the context manager %T has a trigger but no Compact method", m)
	case can.Plan != nil && (can.ShouldPlan == nil || can.MaxNotesTokens == nil || can.Planner == nil):
		// The tokens of planned notes must be reserved, so their limit must be known.
		return fmt.Errorf("the context manager %T has Plan among its abilities: set ShouldPlan, MaxNotesTokens and Planner too", m)
	case wrapsPlanner(m, &can) && !noticesEdits:
		return fmt.Errorf("the context manager %T wraps %T, whose Plan would not pass the wrapper: in the wrapper's method Abilities, set Plan to nil, "+
			"or wrap Plan too and set Planner to the wrapper", m, can.Planner)
	}
	return nil
}

func isCompactor(member contexts.Member) bool {
	_, ok := contexts.CompactorOf(member.Manager)
	return ok
}

// uncalledMethod returns the name of a method that looks like an ability, and what the method Abilities must do in its
// place. Such a method is refused, because a wrapper would lose it.
func uncalledMethod(m contexts.Manager) (method, step string) {
	switch m.(type) {
	case interface{ Unwrap() contexts.Manager }:
		return "Unwrap", "returns those of the manager inside"
	case interface{ HasTrigger() bool }:
		return "HasTrigger", "sets Compacts and WhenFull"
	case interface{ CompactsOnOverflow() bool }:
		return "CompactsOnOverflow", "sets WhenFull and WhenTight"
	case interface{ Defaults() contexts.Defaults }:
		method = "Defaults"
	case interface{ Schemas() []rollout.ToolSchema }:
		method = "Schemas"
	case interface {
		Segmentation() (contexts.Segmentation, bool)
	}:
		method = "Segmentation"
	case interface{ CheckPolicy(policy.Policy) error }:
		method = "CheckPolicy"
	case interface {
		Initialize(context.Context, rollout.State, contexts.Agent) (rollout.State, error)
	}:
		method = "Initialize"
	case interface {
		Rehearse(context.Context, rollout.State, contexts.Agent) error
	}:
		method = "Rehearse"
	case interface{ Relieve(any) (any, error) }:
		method = "Relieve"
	case interface {
		MustRelieve(*contexts.Compaction) bool
	}:
		method = "MustRelieve"
	case interface{ TokenLimit(contexts.Agent) int }:
		method = "TokenLimit"
	case interface{ MaxNotesTokens(contexts.Agent) int }:
		method = "MaxNotesTokens"
	case interface{ PenaltyCap() *float64 }:
		method = "PenaltyCap"
	case interface {
		ShouldPlan(rollout.State, policy.Prompt, contexts.Agent) bool
	}:
		method = "ShouldPlan"
	case interface {
		Plan(context.Context, contexts.Compaction) (contexts.Plan, error)
	}:
		method = "Plan"
	}
	return method, "sets the field " + method
}

// hasTrigger reports whether a context manager, or a member of its list, compacts a full context.
func hasTrigger(m contexts.Manager) bool {
	return slices.ContainsFunc(contexts.Members(m), func(each contexts.Member) bool {
		return contexts.AbilitiesOf(each.Manager).WhenFull
	})
}
