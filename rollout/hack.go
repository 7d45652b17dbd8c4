package rollout

// Hack is a reward hack that focus has caught.
type Hack struct {
	// Name says what the model did, such as skips_tests.
	Name string `json:"name"`
	// HarnessReward is the reward that the tests would give without the protections of focus against reward hacks.
	HarnessReward float64 `json:"harness_reward"`
}

// Hack returns the hack that the environment or a reward has caught at the end of the rollout, or nil.
func (s State) Hack() *Hack {
	end := s.Settled
	if last := s.Last(); end == nil && last != nil {
		end = last.Transition
	}
	if end != nil && end.Hack != nil {
		return end.Hack
	}
	for _, p := range s.Parts {
		if p.Hack != nil {
			return p.Hack
		}
	}
	return nil
}
