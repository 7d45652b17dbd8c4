package rollout_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

func TestWhichRewritesHaveFreedNothing(t *testing.T) {
	for _, c := range []struct {
		name    string
		rewrite rollout.Rewrite
		want    bool
	}{
		{"as long as before", rollout.Rewrite{Before: 9, After: 9}, true},
		{"shorter", rollout.Rewrite{Before: 9, After: 8, Notes: true}, false},
		{"notes at the trigger", rollout.Rewrite{Before: 9, After: 5, TokenLimit: 5, Notes: true}, false},
		{"notes above it", rollout.Rewrite{Before: 9, After: 6, TokenLimit: 5, Notes: true}, true},
		{"a sliding window above it", rollout.Rewrite{Before: 9, After: 6, TokenLimit: 5}, false},
	} {
		assert.Equal(t, c.want, c.rewrite.FreedNothing(), c.name)
	}
}

func TestASparseBranchPointFollowsARewriteByTheModel(t *testing.T) {
	s := logOf(turn("q", "A")).AsGiven().WithTurn(turn("qAo", "B"))
	s.Rewrites = s.Rewrites.Append(rollout.Rewrite{Manager: rollout.ByModel, At: 2})
	assert.True(t, rollout.SparseCheckpoints{}.Branchable(s))
	assert.False(t, rollout.SparseCheckpoints{}.Branchable(s.WithTurn(turn("qn", "C"))))
}

func TestABranchChangesOnlyItsOwnContextData(t *testing.T) {
	shared := rollout.State{}.WithContextData("a", 1).WithContextData("b", 2)
	branch := shared.WithContextData("a", 3)
	assert.Equal(t, []any{1, 3, 2}, []any{shared.ContextData("a"), branch.ContextData("a"), branch.ContextData("b")})
}
