package contexts

import (
	"context"
	"fmt"

	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

// Abilities says what a manager can do besides its methods, and by which rules the agent calls it. A function is nil if
// the manager lacks it. Begin with the value of the manager that you embed or wrap, and change what differs.
// The agent refuses any other value.
//
//	func (m brief) Abilities() contexts.Abilities {
//		can := m.Base.Abilities()
//		can.Defaults.MaxTokens = 64
//		return can
//	}
type Abilities struct {
	// Defaults are the settings of the agent that the manager prefers.
	Defaults Defaults
	// Segmentation says where replies are cut into segments. It is nil if they are not.
	Segmentation *Segmentation
	// Schemas are the tools with which the model changes its context. Apply gets their calls.
	Schemas []rollout.ToolSchema

	// CheckPolicy is called when the agent is made. It returns an error if the manager cannot render prompts for p.
	CheckPolicy func(p policy.Policy) error
	// Initialize prepares the state of a new rollout, before generation.
	Initialize func(ctx context.Context, rs rollout.State, a Agent) (rollout.State, error)
	// Rehearse checks before a run that compactions can start. It gets a rollout that has just started, and its error
	// says what to change.
	Rehearse func(ctx context.Context, rs rollout.State, a Agent) error

	// Compacts says that ShouldCompact may return true. [Base] sets it if it has a trigger. A manager with its own
	// ShouldCompact must set it only if that also calls the ShouldCompact of a manager without a trigger.
	Compacts bool
	// OnlyKeepsData says that the manager's own ShouldCompact and Compact only set [Result].Data, so it does not count
	// as compacting.
	OnlyKeepsData bool
	// WhenFull has Compact called if a prompt cannot be sent, although ShouldCompact is false. [Base] sets it if it has
	// a trigger. WhenTight has it called already if the prompt leaves little room for a reply.
	WhenFull, WhenTight bool
	// InReply lets the manager also compact between two segments of a reply; see [Compaction].OpenIDs.
	InReply bool
	// NoStep says that no compaction costs a step.
	NoStep bool
	// StepOnlyIfAsked lets a compaction cost a step only if it has asked the policy, and a reply can still follow.
	StepOnlyIfAsked bool
	// NoMessages leaves [Compaction].Messages nil, because that copy costs a manager which runs before each turn
	// quadratic time. It reads [Compaction.Live], and must not edit that.
	NoMessages bool

	// Relieve resets the environment's state after a compaction, so that the trigger does not fire again at once.
	Relieve func(state any) (any, error)
	// MustRelieve reports whether a trigger has fired that only a compaction resets. The manager must not decline then:
	// with its counter of calls used up, the environment would refuse all further calls.
	MustRelieve func(c *Compaction) bool
	// ReadsCounters says that the trigger reads the counters of the environment.
	ReadsCounters bool
	// TokenLimit returns the length to which a compaction must bring the prompt to have made room; see
	// [rollout.Rewrite].TokenLimit.
	TokenLimit func(a Agent) int

	// MaxNotesTokens returns the token limit of the notes. The agent puts a fold off if its notes could leave no
	// tokens for a reply.
	MaxNotesTokens func(a Agent) int
	// PenaltyCap limits the sum of the penalties for the notes of a rollout. It is nil if there is no limit.
	PenaltyCap *float64
	// RecordsNewTurns says that each turn in [Asked].Others was sampled in this call of Compact, so the agent need not
	// look for it in a long log.
	RecordsNewTurns bool
	// ShouldPlan reports whether to call Plan now. Plan chooses a fold before it is due, so that its notes are written
	// in the background. Each needs the other, MaxNotesTokens and Planner.
	ShouldPlan func(rs rollout.State, p policy.Prompt, a Agent) bool
	Plan       func(ctx context.Context, c Compaction) (Plan, error)
	// Planner is the manager that has set Plan, which needs it. A plan does not pass the Compact of a wrapper, so the
	// agent refuses a wrapper of the Planner, unless that is a [PrefixSummary]. Such a wrapper sets Plan to nil, or wraps
	// Plan too and names itself here.
	Planner Manager

	// CallsOthers says that the manager holds other managers in its fields, and has copied those of their abilities that
	// it needs. Without it, the agent refuses a manager that embeds [Base] and holds another one.
	CallsOthers bool

	// OnlyAppends reports whether m changes no prompt between two compactions, so that rewards can read the ids as
	// they are. m is the outermost wrapper. It may have its own Prepare, so a manager vouches only for itself.
	OnlyAppends func(m Manager) bool
	// Options are those of a built-in manager, with the defaults filled in: an [AppendOnly], [Segments], [KeepRecent],
	// [SummarizeConfig] or [PrefixSummaryConfig]. They are nil for any other manager.
	Options any
	// Members are the managers of a [List]. They are nil for a single manager.
	Members []Member

	// lacksCompact reports whether m is a built-in manager with only the Compact of [Base]. A wrapper may have its own.
	// It is nil only in a value that a user has made from nothing.
	lacksCompact func(m Manager) bool
}

// AbilitiesOf returns the abilities of a manager. For nil they are those of [AppendOnly], which is the agent's default.
// If m wraps nil, their CheckPolicy returns an error, so no agent accepts them.
func AbilitiesOf(m Manager) (can Abilities) {
	if m == nil {
		return AppendOnly{}.Abilities()
	}
	defer func() {
		if p := recover(); p != nil {
			can = refusedAbilities(nilPartError("context manager", m, p))
		}
	}()
	return m.Abilities()
}

// nilPartError explains the panic p in the method Abilities of a manager or a trigger.
func nilPartError(kind string, part, p any) error {
	return fmt.Errorf("the %s %T panics in Abilities, as one does that is nil or wraps nil: give it a %[1]s to wrap, and check the error of that one's constructor (%[3]v)", kind, part, p)
}

// is reports whether m itself is a T or a pointer to one, and not a wrapper of it.
func is[T any](m Manager) bool {
	switch any(m).(type) {
	case T, *T:
		return true
	}
	return false
}

// abilitiesOfNil are the abilities of a nil pointer to a built-in manager.
func abilitiesOfNil(m Manager) Abilities {
	return refusedAbilities(fmt.Errorf("the context manager is a nil %T: check the error of its constructor", m))
}

// refusedAbilities returns abilities that each agent refuses with err.
func refusedAbilities(err error) Abilities {
	return Abilities{lacksCompact: func(Manager) bool { return false }, CheckPolicy: func(policy.Policy) error { return err }}
}

// Manages reports whether m may remove or replace messages.
func Manages(m Manager) bool { return len(AbilitiesOf(m).Schemas) > 0 || Compacts(m) }

// Compacts reports whether m may ask for a compaction. If its abilities do not say so, a made-up call of its
// ShouldCompact shows whether that is its own.
func Compacts(m Manager) bool {
	can := AbilitiesOf(m)
	if can.Compacts || can.WhenFull {
		return true
	}
	return m != nil && !can.OnlyKeepsData && !can.isWithoutCompact(m) && decidesItself(m)
}

// isWithoutCompact reports whether m, whose abilities these are, is a built-in manager with only the Compact of [Base].
func (can *Abilities) isWithoutCompact(m Manager) bool {
	return can.lacksCompact != nil && can.lacksCompact(m)
}

// CompactorOf returns what the agent calls to let a single manager compact. It returns false if there is nothing to
// call, because m is a built-in manager that never compacts.
func CompactorOf(m Manager) (Compactor, bool) {
	can := AbilitiesOf(m)
	switch {
	case m == nil:
		return nil, false
	case can.isWithoutCompact(m):
		return m, false
	case can.OnlyKeepsData || Compacts(m):
		return m, true
	}
	return undeclared{m}, true
}

// undeclared is a manager that seems never to compact. The job has relied on that, for example to choose how the
// environment branches. So it stops if the manager asks for a compaction.
type undeclared struct{ Manager }

func (m undeclared) Compact(ctx context.Context, c Compaction) (Result, error) {
	if c.Reason == ReasonManual {
		return m.Manager.Compact(ctx, c)
	}
	return Result{}, blame.Mark(blame.Job, fmt.Errorf(
		"the context manager %T asks for a compaction, but its abilities say that it never does: set Compacts in its method Abilities", m.Manager))
}
