package server

import (
	"errors"
	"fmt"
	"math"

	"focus/policy"
)

// maxRoundingDistance is a mean difference between the logprobs of a text, in nats, that no engine's rounding explains.
const maxRoundingDistance = 0.1

// checkMatches refuses a replica whose replies must not be in one data set with those of the others.
func (o *probeResult) checkMatches(s *Capabilities) error {
	// SGLang can give its model another name with new weights. That is allowed if both can score the fixed text.
	mayHaveOtherName := o.id.Dialect.Renames && o.Score && s.Score
	switch d := distance(o.Loaded.Logprobs, s.Loaded.Logprobs); {
	case o.Model != s.Model && !mayHaveOtherName:
		return fmt.Errorf("has the model %q, but the job has %q; all replicas must serve the same one", o.Model, s.Model)
	case o.Weights == s.Weights && !o.label.Trained && d > maxRoundingDistance:
		// Its rows would have the same version as those of the others, but come from other weights. With another
		// label, it is only stale.
		return fmt.Errorf("has another model or other weights than the job's %q: the logprobs of a fixed text differ by %.2f on average; load the same checkpoint", s.Model, d)
	case o.Window < s.Window:
		return fmt.Errorf("has a window of %d ids, but the job uses %d; start it like the others", o.Window, s.Window)
	case o.Mode != "" && s.Mode != "" && o.Mode != s.Mode:
		return fmt.Errorf("has %s logprobs, but the job has %s ones; start it like the others", o.Mode, s.Mode)
	case s.Score && !o.Score:
		return errors.New("cannot score a prompt, but the other replicas can; start it like them")
	}
	return nil
}

// distance returns the mean difference of the logprobs that both have.
func distance(a, b policy.Logprobs) (mean float64) {
	n := min(len(a), len(b))
	for i := range n {
		mean += math.Abs(float64(a[i]-b[i])) / float64(n)
	}
	return mean
}

// checkCompatible refuses a replica that is not like the others. Logprobs can only show that it has other weights
// than those of the start: they never prove that it has the right ones.
func (sv *servedModel) checkCompatible(o *probeResult) error {
	s := *sv.common.Load()
	w := sv.newest.Load()
	stillFirst := w.first || w.training != nil && w.training.Everyone == byFirst+s.Weights
	if !stillFirst {
		// The logprobs are those of the first weights. After an update, a good replica has other ones.
		s.Loaded.Logprobs = nil
	}
	return o.checkMatches(&s)
}
