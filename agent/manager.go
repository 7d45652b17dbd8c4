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
	mustRelieve          func(*contexts.Compaction) bool
	planner              planner
	// penaltyCap limits the sum of the penalties for a rollout's notes. It is nil if there is no limit.
	penaltyCap *float64
}

// These are single methods of a manager. A wrapper can have one of them without the others.
type (
	triggered       interface{ HasTrigger() bool }
	unwrapper       interface{ Unwrap() contexts.Manager }
	shouldCompacter interface {
		ShouldCompact(rollout.State, policy.Prompt, contexts.Agent) bool
	}
	compacter interface {
		Compact(context.Context, contexts.Compaction) (contexts.Result, error)
	}
)

// abilitiesOf asks a context manager once for all its optional interfaces, so that the agent's loop needs
// no type assertions. It also finds those of a manager that another one wraps.
func abilitiesOf(manager contexts.Manager) *abilities {
	can := &abilities{defaults: contexts.AppendOnly{}.Defaults()}
	if m, ok := contexts.As[contexts.Defaulter](manager); ok {
		can.defaults = m.Defaults()
	}
	if m, ok := contexts.As[contexts.Schemer](manager); ok {
		can.tools = m.Schemas()
	}
	if m, ok := contexts.As[contexts.PolicyChecker](manager); ok {
		can.checkPolicy = m.CheckPolicy
	}
	if m, ok := contexts.As[contexts.Initializer](manager); ok {
		can.initialize = m.Initialize
	}
	for position, member := range contexts.Members(manager) {
		can.faults = append(can.faults, managerFault(member.Manager))
		if m, ok := contexts.CompactorOf(member.Manager); ok {
			can.compactors = append(can.compactors, newCompactor(m, member, position))
		}
	}
	can.plans = slices.ContainsFunc(can.compactors, func(c compactor) bool { return c.planner != nil })
	return can
}

// managerFault returns an error if a member of a list, or a single manager, would not compact as it was written.
func managerFault(m contexts.Manager) error {
	_, embedsList := m.(interface{ Members() []contexts.Member })
	list, wrapsList := contexts.As[*contexts.List](m)
	if embedsList || wrapsList && slices.ContainsFunc(list.Members(), isCompactor) {
		return fmt.Errorf("the context manager %T embeds a list, which Combine and WithoutStep make: wrap the managers of that list, or combine it with them", m)
	}
	if lacksPointer(m) {
		return fmt.Errorf("the context manager %T has Compact or ShouldCompact with a pointer receiver: pass a pointer", m)
	}
	if w, ok := contexts.As[unwrapper](m); ok && contexts.Compacts(w.Unwrap()) && !contexts.Compacts(m) {
		return fmt.Errorf("the context manager %T embeds a Base without a Trigger, which hides the trigger of the manager that it wraps: embed that manager instead", m)
	}
	_, compacts := contexts.CompactorOf(m)
	if t, ok := contexts.As[triggered](m); ok && t.HasTrigger() && !compacts {
		return fmt.Errorf("the context manager %T has a trigger but no Compact method", m)
	}
	return nil
}

func isCompactor(member contexts.Member) bool {
	_, ok := contexts.CompactorOf(member.Manager)
	return ok
}

// lacksPointer reports whether the agent would call the Compact or the ShouldCompact of a wrapped manager, and pass over
// that of the wrapper, because the wrapper is no pointer.
func lacksPointer(m contexts.Manager) bool {
	onlyOfPointer := func(method reflect.Type) bool {
		value := reflect.TypeOf(m)
		return !value.Implements(method) && reflect.PointerTo(value).Implements(method)
	}
	isPassedOver := onlyOfPointer(reflect.TypeFor[compacter]()) || onlyOfPointer(reflect.TypeFor[shouldCompacter]())
	return isPassedOver && contexts.Compacts(m)
}

// newCompactor takes each method from the outermost manager that has it.
func newCompactor(methods contexts.Compactor, member contexts.Member, position int) compactor {
	manager := member.Manager
	c := compactor{Compactor: methods, position: position,
		whenFull: hasTrigger(manager)}
	if m, ok := contexts.As[contexts.OverflowCompactor](manager); ok {
		c.whenFull = m.CompactsOnOverflow()
		c.whenTight = c.whenFull
	}
	var schedule contexts.Schedule
	if m, ok := contexts.As[contexts.Scheduler](manager); ok {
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
	if m, ok := contexts.As[interface{ PenaltyCap() *float64 }](manager); ok {
		c.penaltyCap = m.PenaltyCap()
	}
	if m, ok := contexts.As[contexts.Reliever](manager); ok {
		c.relieve = m.Relieve
	}
	if m, ok := contexts.As[interface{ TokenLimit(contexts.Agent) int }](manager); ok {
		c.tokenLimit = m.TokenLimit
	}
	if m, ok := contexts.As[interface{ MaxNotesTokens(contexts.Agent) int }](manager); ok {
		c.maxNotes = m.MaxNotesTokens
		// A manager can plan ahead only if the limit of its notes is known, because these tokens must be reserved.
		c.planner = plannerOf(manager)
	}
	if m, ok := contexts.As[interface {
		MustRelieve(*contexts.Compaction) bool
	}](manager); ok {
		c.mustRelieve = m.MustRelieve
	}
	return c
}

// plannerOf returns the outermost ShouldPlan and the outermost Plan of a manager, or nil if one is missing.
func plannerOf(m contexts.Manager) planner {
	type decider interface {
		ShouldPlan(rollout.State, policy.Prompt, contexts.Agent) bool
	}
	type maker interface {
		Plan(context.Context, contexts.Compaction) (contexts.Plan, error)
	}
	shouldPlan, decides := contexts.As[decider](m)
	plan, plans := contexts.As[maker](m)
	if !decides || !plans {
		return nil
	}
	return struct {
		decider
		maker
	}{shouldPlan, plan}
}

// hasTrigger reports whether a context manager, or a member of its list, compacts and has a trigger. A manager that
// does not embed [contexts.Base] counts as having one. A manager with only its own ShouldCompact decides alone, so a
// full context does not call its Compact.
func hasTrigger(m contexts.Manager) bool {
	return slices.ContainsFunc(contexts.Members(m), func(each contexts.Member) bool {
		// A wrapper with its own ShouldCompact does not depend on the trigger of the manager that it wraps.
		decider, _ := contexts.As[shouldCompacter](each.Manager)
		t, tells := decider.(triggered)
		return isCompactor(each) && (!tells || t.HasTrigger())
	})
}
