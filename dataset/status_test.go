package dataset

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestWhichStatusForbidsAReward(t *testing.T) {
	for _, status := range []string{"cancelled", "failed", "failed:", "failed:timeout"} {
		assert.True(t, failedStatus(status), status)
	}
	// An environment can end a rollout with a reason of its own, such as the last two.
	for _, status := range []string{"", StatusOpen, "answered", "picture_token", "lot", "failed_test", "cancelled:order"} {
		assert.False(t, failedStatus(status), status)
	}
}
