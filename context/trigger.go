package contexts

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"focus/env"
	"focus/internal/config/defaults"
	"focus/rollout"
)

// Trigger decides when to compact. All rollouts share one trigger, so it must not hold data of any of them. A wrapper
// that embeds a trigger, or passes both methods on, behaves as that trigger.
type Trigger interface {
	// Fires reports whether the prompt or the state needs a compaction.
	Fires(in TriggerInput) bool
	// Abilities says what else the trigger does. The zero value is right for one that only fires.
	Abilities() TriggerAbilities
}

// TriggerInput is what a [Trigger] decides on. It also carries the rollout for the built-in triggers, so a wrapper
// passes on the value that it has got, or a changed copy.
type TriggerInput struct {
	// Prompt has the ids that would be sent.
	Prompt rollout.Tokens
	// State is the state of the environment. That of an [env.ToolEnv] is an [env.Episode], which has the state of the
	// tools in its field State. [OnState] makes a trigger that gets it from there.
	State any

	// rollout and agent are nil in a literal.
	rollout *rollout.State
	agent   Agent
	// ignoresLength asks whether a trigger fires for another reason than the length of the prompt.
	ignoresLength bool
	// onlyRelieving asks only the triggers that a compaction resets.
	onlyRelieving bool
}

// TriggerAbilities says what a [Trigger] does besides firing. A function is nil if the trigger lacks it.
type TriggerAbilities struct {
	// Check is called once with the environment's state, before generation. Its error names what the state lacks.
	Check func(state any) error
	// Relieve resets the environment's state after a compaction, so that the trigger does not fire again at once.
	Relieve func(state any) (any, error)
	// ReadsCounters says that the trigger needs a state with [env.Counters].
	ReadsCounters bool

	// lengths has each trigger on the length of the prompt that this one is or holds.
	lengths []PromptTokens
	// fault says why no agent can use the trigger.
	fault error
}

// abilitiesOfTrigger returns the abilities of a trigger, which may be nil.
func abilitiesOfTrigger(t Trigger) (can TriggerAbilities) {
	if t == nil {
		return TriggerAbilities{}
	}
	defer func() {
		if p := recover(); p != nil {
			can.fault = nilPartError("trigger", t, p)
		}
	}()
	can = t.Abilities()
	switch t.(type) {
	case interface{ Check(any) error }, interface{ Relieve(any) (any, error) }:
		// Such a method is refused, because a wrapper would lose it.
		can.fault = fmt.Errorf("the trigger %T has a method Check or Relieve, which nothing calls: rename it, and return it from the method Abilities", t)
	}
	return can
}

// OnState returns a trigger that fires while the function returns true. S is the type of the environment's state,
// or of the state of the tools in an [env.ToolEnv]. An environment with another state is refused before generation.
//
// A compaction does not change the state, so the trigger fires before each turn until a step does.
func OnState[S any](fires func(S) bool) Trigger { return &onState[S]{fires} }

type onState[S any] struct{ fires func(S) bool }

func (t *onState[S]) Fires(in TriggerInput) bool {
	s, ok := stateAs[S](in.State)
	return ok && t.fires(s)
}

func (t *onState[S]) Abilities() TriggerAbilities { return TriggerAbilities{Check: t.check} }

func (t *onState[S]) check(state any) error {
	if _, ok := stateAs[S](state); !ok {
		return fmt.Errorf("OnState: the function takes %s, but the environment's state is %T", reflect.TypeFor[S](), state)
	}
	return nil
}

func stateAs[S any](state any) (S, bool) {
	if episode, ok := state.(env.Episode[S]); ok {
		return episode.State, true
	}
	s, ok := state.(S)
	return s, ok
}

// PromptTokens fires when a prompt has more than Max tokens.
type PromptTokens struct {
	// Max is the longest prompt that is not compacted, in tokens. Default: the lesser of 8,192 and
	// half of the context length.
	Max int `yaml:"max"`
}

// A trigger is asked in every turn, so its tags are read only once.
var defaultCounter = defaults.Fill(StateCounter{})

// Fires reports whether the prompt is longer than Max. After a fold that has freed nothing, it waits until another
// one would make room.
func (t PromptTokens) Fires(in TriggerInput) bool {
	return !in.ignoresLength && firesOnTokens(in.rollout, in.Prompt.Len(), t.limits(in.agent).trigger, in.agent)
}

// Abilities tells the manager to which length a compaction must bring the prompt.
func (t PromptTokens) Abilities() TriggerAbilities {
	return TriggerAbilities{lengths: []PromptTokens{t}}
}

// Validate returns an error if Max is negative.
func (t PromptTokens) Validate() error {
	if t.Max < 0 {
		return fmt.Errorf("max: %d, must be at least 1", t.Max)
	}
	return nil
}

// StateCounter fires when a counter of the environment's state has reached 0. The
// compaction sets the counter back to its maximum. The state must implement
// [env.Counters]; the state of an [env.ToolEnv] does.
type StateCounter struct {
	// Remaining names the counter that makes the trigger fire when it reaches 0. Default
	// calls_remaining, the tool calls that are left.
	Remaining string `yaml:"remaining" default:"calls_remaining"`
	// Maximum names the counter with the value that `remaining` is reset to after the
	// trigger fired. Default calls_max, the tool calls of a round.
	Maximum string `yaml:"maximum" default:"calls_max"`
}

func (t StateCounter) names() (remaining, maximum string) {
	return cmp.Or(t.Remaining, defaultCounter.Remaining), cmp.Or(t.Maximum, defaultCounter.Maximum)
}

// Fires reports whether the counter has reached 0.
func (t StateCounter) Fires(in TriggerInput) bool {
	c, ok := in.State.(env.Counters)
	if !ok {
		return false
	}
	remaining, _ := t.names()
	left, ok := c.Counter(remaining)
	return ok && left <= 0
}

// Abilities lets the agent check the counters before generation, and reset them after a compaction.
func (t StateCounter) Abilities() TriggerAbilities {
	return TriggerAbilities{Check: t.check, Relieve: t.relieve, ReadsCounters: true}
}

// check names the counters that the state lacks. It also refuses a maximum below 1,
// because the trigger would then fire for ever.
func (t StateCounter) check(state any) error {
	remaining, maximum := t.names()
	c, ok := state.(env.Counters)
	if !ok {
		return fmt.Errorf("state counter: a state of type %T has no counters, needs %q and %q", state, remaining, maximum)
	}
	var errs []error
	if _, ok := c.Counter(remaining); !ok {
		errs = append(errs, fmt.Errorf("state counter: the state has no %q", remaining))
	}
	switch allowance, ok := c.Counter(maximum); {
	case !ok:
		errs = append(errs, fmt.Errorf("state counter: the state has no %q", maximum))
	case allowance < 1:
		errs = append(errs, fmt.Errorf("state counter: %q is %d, must be at least 1", maximum, allowance))
	}
	return errors.Join(errs...)
}

// relieve sets the counter back to its maximum.
func (t StateCounter) relieve(state any) (any, error) {
	if err := t.check(state); err != nil {
		return state, err
	}
	remaining, maximum := t.names()
	c := state.(env.Counters)
	allowance, _ := c.Counter(maximum)
	return c.WithCounter(remaining, allowance), nil
}

// AnyOf fires when at least one of its triggers fires. A compaction resets all of them.
type AnyOf struct{ triggers []Trigger }

// NewAnyOf returns a trigger that fires when one of the given triggers fires. Without
// triggers it never fires.
func NewAnyOf(triggers ...Trigger) AnyOf {
	return AnyOf{slices.DeleteFunc(slices.Clone(triggers), func(t Trigger) bool { return t == nil })}
}

// Fires reports whether at least one trigger fires.
func (t AnyOf) Fires(in TriggerInput) bool {
	for _, each := range t.triggers {
		isAsked := !in.onlyRelieving || each.Abilities().Relieve != nil
		if isAsked && each.Fires(in) {
			return true
		}
	}
	return false
}

// Abilities has those of all its triggers.
func (t AnyOf) Abilities() TriggerAbilities {
	all := TriggerAbilities{Check: t.check}
	for _, each := range t.triggers {
		can := abilitiesOfTrigger(each)
		if can.Relieve != nil {
			all.Relieve = t.relieve
		}
		all.ReadsCounters = all.ReadsCounters || can.ReadsCounters
		all.lengths = append(all.lengths, can.lengths...)
		all.fault = errors.Join(all.fault, can.fault)
	}
	return all
}

// check returns the errors of all its triggers.
func (t AnyOf) check(state any) error {
	var errs []error
	for _, each := range t.triggers {
		if check := each.Abilities().Check; check != nil {
			errs = append(errs, check(state))
		}
	}
	return errors.Join(errs...)
}

// relieve lets every trigger reset its part of the state.
func (t AnyOf) relieve(state any) (_ any, err error) {
	for _, each := range t.triggers {
		relieve := each.Abilities().Relieve
		if relieve == nil {
			continue
		}
		state, err = relieve(state)
		if err != nil {
			return state, err
		}
	}
	return state, nil
}
