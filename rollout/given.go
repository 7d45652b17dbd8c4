package rollout

import (
	"iter"
	"slices"
)

// Solved is a conversation that solves a task. Rollouts can start after its first turns.
type Solved struct {
	// Messages may begin with the prompt, or with the first reply.
	Messages []Message
	// Turns is the maximum number of turns of the conversation that rollouts get as their prefix in this
	// draw of the task.
	Turns int
	// Proven says that the conversation was played to its end before, and succeeded.
	Proven bool
}

// AsGiven returns the state as a prefix for other rollouts: the turns of its log become [State].Given.
func (s State) AsGiven() State {
	s.Given = s.log.AppendTo(slices.Clip(s.Given))
	s.log = List[*Turn]{}
	s.totals = logTotals{}
	return s
}

// History walks all turns of the rollout from the newest to the oldest: first the sampled turns, then the given ones.
func (s State) History() iter.Seq[*Turn] {
	return func(yield func(*Turn) bool) {
		for t := range s.log.Backward() {
			if !yield(t) {
				return
			}
		}
		for _, t := range slices.Backward(s.Given) {
			if !yield(t) {
				return
			}
		}
	}
}

// GivenReward is the sum of the environment's rewards for the given turns; nil if it gave none.
func (s State) GivenReward() (sum *float64) {
	for _, t := range s.Given {
		sum = addPart(sum, t.Transition.Reward)
	}
	return sum
}
