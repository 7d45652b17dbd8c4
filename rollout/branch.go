package rollout

// BranchPoints says from which checkpoints a search may branch.
type BranchPoints interface {
	Branchable(State) bool
}

// SparseCheckpoints allows branches at the root and right after each rewrite.
// The context is short there, so a branch costs little prefill.
type SparseCheckpoints struct{}

func (SparseCheckpoints) Branchable(s State) bool {
	if s.Done() {
		return false
	}
	if n := s.Rewrites.Len(); n > 0 && s.Rewrites.At(n-1).At == len(s.Given)+s.Len() {
		return true
	}
	return s.Len() == 0 || s.Last().Tag == TagFold || s.Compactions > 0 && s.CompactedAt == s.Len()
}

// EveryDecision allows branches at the root and after every turn, until the
// rollout has ended.
type EveryDecision struct{}

func (EveryDecision) Branchable(s State) bool { return !s.Done() }
