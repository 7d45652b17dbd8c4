package returns

import "focus/rollout"

// Earned returns for each sampled turn the part of the return that had counted before it. It leaves out turns with 0.
//
// A critic's target is the return less this sum. The gradient stays right only if nothing in the sum depends on the
// turn's own tokens, so the sum leaves out what is not known to be earlier.
func (d Shares) Earned(s rollout.State) map[*rollout.Turn]float64 {
	earned := map[*rollout.Turn]float64{}
	// foldPenalties has those since the last task turn.
	sum, foldPenalties := d.Given(s), 0.0
	for t := range s.Turns() {
		// The conversations of an agent program run side by side, so its log does not say which turn came first.
		if t.Conversation != nil && t.Fold == nil {
			clear(earned)
			break
		}
		if t.Kind() == rollout.TaskTurn {
			sum += foldPenalties
			foldPenalties = 0
		}
		before := sum
		// Notes stand before the sub-agents of their fold in the log, also if they were written after them.
		if !t.Kind().Separate() {
			before += foldPenalties
		}
		if before != 0 {
			earned[t] = before
		}
		sum += d.Step(t)
		foldPenalties += t.Penalty
	}
	return earned
}
