package tally

// Starts counts the groups that began after given turns.
type Starts struct {
	// Groups counts them, and Turns adds up their given turns.
	Groups int `json:"groups"`
	Turns  int `json:"given_turns"`
	// Scored, Solved and Reward are their parts of the same counts in [Tally].
	Scored int     `json:"scored"`
	Solved int     `json:"solved"`
	Reward float64 `json:"reward_sum"`
	// Skipped counts the groups that began at the root because their conversation was not reproduced.
	Skipped int `json:"skipped"`
}

func (s *Starts) add(o Starts) {
	s.Groups += o.Groups
	s.Turns += o.Turns
	s.Skipped += o.Skipped
	s.Scored += o.Scored
	s.Solved += o.Solved
	s.Reward += o.Reward
}

// Start counts where a finished group began. skipped says why its conversation was not used, or is empty.
func (c *Counters) Start(given int, skipped string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case skipped != "":
		c.t.Starts = Starts{Skipped: 1}
		c.t.First.Start = skipped
	case given > 0:
		c.t.Starts = Starts{Groups: 1, Turns: given, Scored: c.t.Scored, Solved: c.t.Solved, Reward: c.t.Reward}
	}
}
