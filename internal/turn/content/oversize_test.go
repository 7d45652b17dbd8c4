package content

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

func TestOnlyABeginningIsCounted(t *testing.T) {
	words := strings.Repeat("ab ", 1<<20)
	for _, c := range []struct {
		name     string
		messages []rollout.Message
		want     bool
	}{
		{"a long question", []rollout.Message{rollout.System("s"), rollout.User(words)}, true},
		{"a long system message", []rollout.Message{rollout.System(words), rollout.User("q")}, true},
		{"long tokens that fit", []rollout.Message{rollout.User(strings.Repeat(strings.Repeat("a", 99)+" ", 900))}, false},
		{"reasoning to drop", []rollout.Message{rollout.User("q"), {Role: rollout.RoleAssistant, Content: words}, rollout.User("q")}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			bytesRead := 0
			countWords := func(messages []rollout.Message) (n int) {
				for _, m := range messages {
					n += len(strings.Fields(m.Content))
					bytesRead += len(m.Content)
				}
				return n
			}
			assert.Equal(t, c.want, ExceedsTokens(c.messages, 1000, countWords))
			assert.Less(t, bytesRead, 50_000)
		})
	}
}
