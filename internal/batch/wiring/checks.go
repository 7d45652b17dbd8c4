package wiring

import (
	"errors"
	"fmt"

	contexts "focus/context"
	"focus/env"
	"focus/policy"
	"focus/rollout"
	"focus/search"
)

// CheckFit refuses a strategy that does not work with the environment or the context manager, or
// that needs a value model if there is none.
// It also tells the environment if branches will share its states.
func CheckFit(s search.Strategy, environment env.Env, m contexts.Manager, values bool) error {
	if can := environment.Abilities(); s.Inner() && can.Immutable && can.ExpectBranches != nil {
		can.ExpectBranches()
	}
	errs := []error{s.Validate()}
	if s.Values() && !values {
		errs = append(errs, fmt.Errorf("%s needs a value model: add value: FILE.py, or value: {kind: http, url: …}", s.Name))
	}
	if s.Inner() && environment.Abilities().Branching() == env.RootOnly {
		errs = append(errs, fmt.Errorf("%s branches in the middle of a rollout, but the environment %T can only start at the beginning. Use search: {kind: group}, or let its Abilities offer state values, forks or replay", s.Name, environment))
	}
	if s.Segments() {
		if can := contexts.AbilitiesOf(m); can.Segmentation == nil && can.Defaults.Action != rollout.ActionTokenChunk {
			errs = append(errs, fmt.Errorf("%s branches within a reply: use context: {kind: segments, tokens: N}", s.Name))
		}
	}
	return errors.Join(errs...)
}

// CheckScorable refuses a strategy that needs logprobs which the policy cannot give: those of its
// replies, or, if it has other sampling parameters than the run, those with the run's.
func CheckScorable(s search.Strategy, can policy.Abilities, sp rollout.SamplingParams) error {
	switch {
	case s.Logprobs() && can.Description.Capabilities["logprobs"] == false:
		return fmt.Errorf("%s chooses where to branch by logprobs, but the policy %s gives none. Use policy: {kind: server}, or a search such as tree-grpo or spo-tree", s.Name, can.Description.Kind)
	case !s.OffAnchor():
		return nil
	case can.Score == nil:
		return fmt.Errorf("%s uses other sampling parameters than the run (search.proposal). A trainer then needs the logprobs with those of the run, but the policy cannot score tokens", s.Name)
	case sp.Temperature != 1 || sp.Truncates():
		return fmt.Errorf("%s uses other sampling parameters than the run (search.proposal). This needs temperature 1 without truncation for the run, but sampling has temperature %v, top_p %v, top_k %d, min_p %v", s.Name, sp.Temperature, sp.TopP, sp.TopK, sp.MinP)
	case can.Description.LogprobMode == string(rollout.LogprobsRaw):
		return fmt.Errorf("%s uses other sampling parameters than the run (search.proposal). This needs processed logprobs, but the policy reports raw ones", s.Name)
	}
	return nil
}
