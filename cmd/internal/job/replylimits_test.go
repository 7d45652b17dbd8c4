package job

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheAdviceNamesTheLimitThatCutsAReply(t *testing.T) {
	for want, limits := range map[string]Agent{
		"agent.max_tokens (now 5)":         {MaxTokens: 5},
		"agent.max_tokens (now 6)":         {MaxTokens: 6, MaxReplyTokens: 7},
		"agent.max_reply_tokens (now 7)":   {MaxTokens: 7, MaxReplyTokens: 7},
		"agent.max_steps (now 4 segments)": {MaxSteps: 4},

		"agent.max_steps (now 4 segments) or agent.max_reply_tokens (now 7)": {MaxSteps: 4, MaxReplyTokens: 7},
	} {
		require.Equal(t, want, replyLimits(limits))
	}
}
