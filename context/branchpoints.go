package contexts

import "focus/rollout"

// defaultBranchPoints are the sparse checkpoints of a manager that has not chosen any. They have a type of their
// own, so that they stay a default in a manager that embeds [Base] or begins with its abilities.
type defaultBranchPoints struct{ rollout.SparseCheckpoints }

// BranchPointsOf returns from which checkpoints a context manager lets a search continue, and whether the manager has
// chosen them itself. The defaults of a built-in manager are no choice. A job then lets a search that branches continue
// after every decision.
//
// A list has the choice of its managers. If these differ, it has the first that is not [rollout.SparseCheckpoints].
func BranchPointsOf(m Manager) (points rollout.BranchPoints, chosen bool) {
	var choice rollout.BranchPoints
	var unchosen rollout.BranchPoints = rollout.SparseCheckpoints{}
	for _, each := range Members(m) {
		can := AbilitiesOf(each.Manager)
		wanted, cuts := can.Defaults.BranchPoints, can.Segmentation != nil
		switch {
		case wanted == nil, wanted == defaultBranchPoints{}:
		case cuts && wanted == rollout.EveryDecision{}:
			// Every decision is the default of [Segments], and so no choice of the user.
			unchosen = wanted
		case choice == nil, choice == rollout.SparseCheckpoints{}:
			choice = wanted
		}
	}
	if choice == nil {
		return unchosen, false
	}
	return choice, true
}
