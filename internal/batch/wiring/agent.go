package wiring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/internal/batch/picturecheck"
	"focus/internal/turn/repetition"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
	"focus/search"
)

// agentKey is a field of [agent.Config] that is also a key of a job file.
type agentKey struct {
	name            string
	refusesNegative bool
}

// agentKeys returns each such field with its value.
func agentKeys(a agent.Config) iter.Seq2[agentKey, reflect.Value] {
	return func(yield func(agentKey, reflect.Value) bool) {
		for field, value := range reflect.ValueOf(a).Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("key"), ",")
			if name != "" && !yield(agentKey{"agent." + name, field.Tag.Get("negative") != ""}, value) {
				return
			}
		}
	}
}

// CheckLimits reports each limit of an agent that is out of range, by its key.
func CheckLimits(a agent.Config) error {
	var errs []error
	for key, value := range agentKeys(a) {
		if key.refusesNegative && value.Int() < 0 {
			errs = append(errs, fmt.Errorf("%s: %d is less than 0", key.name, value.Int()))
		}
	}
	if a.GenerateTimeout < 0 {
		errs = append(errs, fmt.Errorf("agent.generate_timeout: %s is less than 0", a.GenerateTimeout))
	}
	if slices.Contains(a.Stop, "") {
		errs = append(errs, errors.New("agent.stop: a stop string is empty; remove it"))
	}
	if n := a.MaxRepeatedTokens; n != 0 && n < repetition.Least {
		errs = append(errs, fmt.Errorf("agent.max_repeated_tokens: %d is less than %d. It counts tokens, not repetitions: try %d", n, repetition.Least, repetition.Advised))
	}
	return errors.Join(errs...)
}

// FillLimits gives an agent the limits that its environment and its rewards ask for, where it has none. A limit for
// which nobody asks stays 0, so that a user's player can have a default of its own.
func FillLimits(a *agent.Config, maxSteps, maxTokens int) {
	if cut, _ := contexts.SegmentationOf(a.Context); maxTokens > 0 {
		maxTokens = max(maxTokens, cut.Tokens) // a default does not shorten a segment
	}
	a.MaxSteps = cmp.Or(a.MaxSteps, maxSteps)
	a.MaxTokens = cmp.Or(a.MaxTokens, maxTokens)
}

// BranchPoints returns the rule that says at which nodes a tree may branch. The rule of the strategy comes first, and
// then that of the context manager. Without either, a strategy that branches may do so at every decision. A nil result
// leaves the rule to the agent.
func BranchPoints(s search.Strategy, manager contexts.Manager) rollout.BranchPoints {
	if s.BranchPoints != nil {
		return s.BranchPoints
	}
	if points, chosen := contexts.BranchPointsOf(manager); chosen {
		return points
	}
	if s.Inner() {
		return rollout.EveryDecision{}
	}
	return nil
}

// ShowsRowTools returns [agent.Config].RowTools. declared says that a task has tools of its own.
func ShowsRowTools(can env.Abilities, declared bool) bool {
	return can.RowTools && (can.ToolsVary || declared)
}

// FallBackToText tells the environment if no parser can read the model's tool calls, so that the environment can work
// with plain replies. It returns what the environment has to say about that, or "".
func FallBackToText(a agent.Config) (notice string) {
	fallBack := a.Env.Abilities().WithoutToolCalls
	if fallBack == nil || readsCalls(a) {
		return ""
	}
	return fallBack()
}

// readsCalls reports whether the agent loop finds tool calls in the replies of its policy.
func readsCalls(c agent.Config) bool {
	if can := contexts.AbilitiesOf(c.Context); can.Segmentation == nil && can.Defaults.Action == rollout.ActionTokenChunk {
		return false
	}
	p, _, err := parser.Choose(c.Parser, c.Policy.Abilities().Template, true)
	return err == nil && slices.Contains(p.Abilities().Kinds, rollout.ActionToolCalls)
}

// OfferPictures gives the environment a function with which it can ask whether the policy takes images.
func OfferPictures(ctx context.Context, e env.Env, can policy.Abilities) error {
	use := e.Abilities().UsePictures
	if use == nil {
		return nil
	}
	var check picturecheck.Check
	return use(ctx, func(ctx context.Context) error { return check.Ask(ctx, &can) })
}
