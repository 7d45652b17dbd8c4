package contexts

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"

	"focus/env"
	"focus/internal/config/defaults"
	"focus/rollout"
)

// Trigger decides when to compact. It gets the prompt that would be sent and the
// environment's state. All rollouts share one trigger, so it must not hold data of any of
// them.
//
// The state of an [env.ToolEnv] is an [env.Episode], which has that of the tools in its
// field State. [OnState] makes a trigger that gets it from there.
type Trigger interface {
	Fires(prompt rollout.Tokens, state any) bool
}

// StateChecker is a trigger that reads the environment's state. Check is called once,
// before generation. Its error names what the state lacks.
type StateChecker interface{ Check(state any) error }

// OnState returns a trigger that fires while the function returns true. S is the type of the environment's state,
// or of the state of the tools in an [env.ToolEnv]. An environment with another state is refused before generation.
//
// A compaction does not change the state, so the trigger fires before each turn until a step does.
func OnState[S any](fires func(S) bool) Trigger { return &onState[S]{fires} }

type onState[S any] struct{ fires func(S) bool }

func (t *onState[S]) Fires(_ rollout.Tokens, state any) bool {
	s, ok := stateAs[S](state)
	return ok && t.fires(s)
}

func (t *onState[S]) Check(state any) error {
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

// byValue returns the trigger behind a pointer, if it is one of those that [Base] evaluates itself.
func byValue(t Trigger) Trigger {
	switch t := t.(type) {
	case *PromptTokens:
		return *t
	case *Turns:
		return *t
	case *AnyOf:
		return *t
	}
	return t
}

// PromptTokens fires when a prompt has more than Max tokens.
type PromptTokens struct {
	// Max is the longest prompt that is not compacted, in tokens. Default: the lesser of 8,192 and
	// half of the context length.
	Max int `yaml:"max"`
}

// A trigger is asked in every turn, so its tags are read only once.
var defaultCounter = defaults.Fill(StateCounter{})

// Fires reports whether the prompt is longer than Max.
func (t PromptTokens) Fires(prompt rollout.Tokens, _ any) bool {
	return prompt.Len() > cmp.Or(t.Max, defaultPromptTokens)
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
func (t StateCounter) Fires(_ rollout.Tokens, state any) bool {
	c, ok := state.(env.Counters)
	if !ok {
		return false
	}
	remaining, _ := t.names()
	left, ok := c.Counter(remaining)
	return ok && left <= 0
}

// Check names the counters that the state lacks. It also refuses a maximum below 1,
// because the trigger would then fire for ever.
func (t StateCounter) Check(state any) error {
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

// Relieve sets the counter back to its maximum.
func (t StateCounter) Relieve(state any) (any, error) {
	if err := t.Check(state); err != nil {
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
	return AnyOf{append([]Trigger(nil), triggers...)}
}

// Fires reports whether at least one trigger fires.
func (t AnyOf) Fires(prompt rollout.Tokens, state any) bool {
	for _, each := range t.triggers {
		if each.Fires(prompt, state) {
			return true
		}
	}
	return false
}

// Check returns the errors of all its triggers.
func (t AnyOf) Check(state any) error {
	var errs []error
	for _, each := range t.triggers {
		if c, ok := outermost[StateChecker](each, 0); ok {
			errs = append(errs, c.Check(state))
		}
	}
	return errors.Join(errs...)
}

// Relieve lets every trigger reset its part of the state.
func (t AnyOf) Relieve(state any) (any, error) {
	for _, each := range t.triggers {
		r, ok := outermost[Reliever](each, 0)
		if !ok {
			continue
		}
		var err error
		if state, err = r.Relieve(state); err != nil {
			return state, err
		}
	}
	return state, nil
}
