package dataset

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// The reasons are spelt as stored runs have them, and as focus_rollouts/groups.py reads them.
func TestWhichStoredReasonsMeanAnUnusedReply(t *testing.T) {
	for reason, want := range map[string]bool{
		"superseded": true, "undelivered": true, "untrained": true,
		"": false, "failed": false, "zero-spread": false,
	} {
		s := Sample{Info: Info{Invalid: reason}}
		assert.Equal(t, want, s.Unused(), reason)
	}
}
