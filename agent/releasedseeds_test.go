package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	contexts "focus/context"
	"focus/rollout"
)

// The expected lines are what this test printed at release 0.7.0 (94ee6eb8).
func TestQuestionsKeepTheSeedsAndPromptsOfStoredLogs(t *testing.T) {
	s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		converse(ctx, t, c, contexts.Question{Order: contexts.Parallel, MaxTokens: 30}, "a", "b")
		converse(ctx, t, c, contexts.Question{Order: contexts.Parallel, Separate: true}, "c", "d")
		converse(ctx, t, c, contexts.Question{Order: contexts.Parallel, Separate: true, Number: 12}, "e")
		converse(ctx, t, c, contexts.Question{Order: contexts.Parallel, Number: 11}, "f", "g")
		converse(ctx, t, c, contexts.Question{}, "h", "i")
		converse(ctx, t, c, contexts.Question{}, "j")
		converse(ctx, t, c, contexts.Question{Separate: true}, "k", "l")
		converse(ctx, t, c, contexts.Question{Separate: true, Number: 9}, "m")
		converse(ctx, t, c, contexts.Question{Separate: true, Number: 9}, "n")
		_, err := c.AskOne(ctx, say("o"))
		return contexts.Result{Unchanged: true}, err
	})
	var got []string
	for _, turn := range slices.Collect(s.Turns()) {
		if turn.Tag != rollout.TagFold {
			continue
		}
		conversation := 0
		if turn.Conversation != nil {
			conversation = turn.Conversation.Number
		}
		got = append(got, fmt.Sprint(turn.Reply.Content, " ", turn.PrefixLen, turn.Sampling.Seed, conversation))
	}
	const want = `c 24 6340164296400922057 -887939811
d 51 7731182529076035062 -887939811
a 24 3928942762272328664 1
b 51 3473617797511771995 1
f 24 3066295237363869992 1
g 51 3090384142660633855 1
e 24 1329843733052188949 -13
h 24 6846580244259516043 1
i 51 8187796947781336457 1
j 24 5194165185300707171 1
k 24 4539048365621916885 -5
l 51 3120766028981869687 -5
m 24 7251930073672762571 -10
n 24 5232605579714794449 -1068234349
o 24 5870447385328168491 1`
	assert.Equal(t, want, strings.Join(got, "\n"))
}
