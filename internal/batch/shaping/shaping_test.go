package shaping_test

import (
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/batch/shaping"
)

func TestABadRuleIsNamed(t *testing.T) {
	require.NoError(t, shaping.DefaultFoldRules().Validate())
	for want, r := range map[string]shaping.FoldRules{
		"failed_call: NaN":    {FailedCall: math.NaN()},
		"rejected_fold: NaN":  {RejectedFold: math.NaN()},
		"unfolded: +Inf":      {Unfolded: math.Inf(1)},
		"never_folded: -Inf":  {NeverFolded: math.Inf(-1)},
		"unfolded_tokens: -1": {UnfoldedTokens: -1},
	} {
		assert.ErrorContains(t, r.Validate(), want)
	}
}
