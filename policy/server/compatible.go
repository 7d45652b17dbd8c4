package server

import (
	"errors"
	"fmt"

	"focus/policy/internal/rounding"
)

// checkMatches returns an error if a replica differs from the capabilities of the job so much that its replies must
// not go into the same data set.
func (s *probeResult) checkMatches(want *Capabilities) error {
	// SGLang can give its model another name with new weights. That is allowed if this replica and the others can
	// score the fixed text, so that their logprobs can be compared.
	mayHaveOtherName := s.id.Dialect.Renames && s.Score && want.Score
	switch d := rounding.Distance(s.Loaded.Logprobs, want.Loaded.Logprobs); {
	case s.Model != want.Model && !mayHaveOtherName:
		return fmt.Errorf("has the model %q, but the job has %q; all replicas must serve the same one", s.Model, want.Model)
	case s.Weights == want.Weights && !s.label.Trained && d > rounding.Limit:
		// The replica has the same label as the others, so its rows would get the same version from other weights. A
		// replica with another label is only stale, and is not refused.
		return fmt.Errorf("has another model or other weights than the job's %q: the logprobs of a fixed text differ by %.2f on average; load the same checkpoint", want.Model, d)
	case s.Window < want.Window:
		return fmt.Errorf("has a window of %d ids, but the job uses %d; start it like the others", s.Window, want.Window)
	case s.Mode != "" && want.Mode != "" && s.Mode != want.Mode:
		return fmt.Errorf("has %s logprobs, but the job has %s ones; start it like the others", s.Mode, want.Mode)
	case want.Score && !s.Score:
		return errors.New("cannot score a prompt, but the other replicas can; start it like them")
	}
	return nil
}

// checkCompatible returns an error if a probed replica is not like the others. Its logprobs can only show that it has
// other weights than the job began with: they never prove that it has the right ones.
func (sv *servedModel) checkCompatible(found *probeResult) error {
	s := *sv.common.Load()
	w := sv.newest.Load()
	stillFirst := w.first || w.training != nil && w.training.Everyone == byFirst+s.Weights
	if !stillFirst {
		// The stored logprobs come from the weights at the start of the job. After an update, a good replica has other
		// logprobs.
		s.Loaded.Logprobs = nil
	}
	return found.checkMatches(&s)
}
