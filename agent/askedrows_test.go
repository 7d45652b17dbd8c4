package agent

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"

	contexts "focus/context"
	"focus/rollout"
)

// converse asks q, and goes on from each reply with the next text. It returns the turns.
func converse(ctx context.Context, t *testing.T, c *contexts.Compaction, q contexts.Question, texts ...string) (turns []*rollout.Turn) {
	for _, text := range texts {
		q.Messages = append(slices.Clip(q.Messages), rollout.User("Say "+text))
		var err error
		turns, err = c.Ask(ctx, turns, q)
		if !assert.NoError(t, err) {
			return nil
		}
		q.Messages = append(q.Messages, *turns[len(turns)-1].Reply)
	}
	return turns
}

// inGoroutine runs f in another goroutine, and waits for it.
func inGoroutine(f func()) {
	var all sync.WaitGroup
	all.Go(f)
	all.Wait()
}

func TestASeparateConversationIsOneRow(t *testing.T) {
	inSegments := rollout.Assistant("lo")
	inSegments.Earlier = new(rollout.Assistant("Hel"))
	for name, q := range map[string]contexts.Question{
		"it quotes a reply in segments": {Separate: true, Messages: []rollout.Message{rollout.User("Hi"), inSegments}},
		"its replies are begun":         {Separate: true, Begin: "So: "},
	} {
		s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
			converse(ctx, t, c, q, "a", "b")
			return contexts.Result{Unchanged: true}, nil
		})
		assert.Equal(t, []string{"2 task", "2 separate"}, rowsOf(s), name)
	}
}

func TestALongConversationWithOneNumberKeepsItsOrder(t *testing.T) {
	var want []string
	for i := range 12 {
		want = append(want, fmt.Sprint(i))
	}
	s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		inGoroutine(func() { converse(ctx, t, c, contexts.Question{Separate: true, Number: 1}, want...) })
		return contexts.Result{Unchanged: true}, nil
	})
	texts, _ := askedIn(s)
	assert.Equal(t, want, texts)
	assert.Equal(t, []string{"2 task", "12 separate"}, rowsOf(s))
}

func TestEqualQuestionsOfGoroutinesKeepTheirFollowUps(t *testing.T) {
	s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		inGoroutine(func() { converse(ctx, t, c, contexts.Question{}, "a", "b") })
		inGoroutine(func() { converse(ctx, t, c, contexts.Question{}, "a", "c") })
		return contexts.Result{Unchanged: true}, nil
	})
	texts, _ := askedIn(s)
	assert.Equal(t, []string{"a", "b", "a", "c"}, texts)
}

func TestSeparateQuestionsWithOneNumberAreTwoConversations(t *testing.T) {
	s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		inGoroutine(func() { converse(ctx, t, c, contexts.Question{Separate: true, Number: 1}, "a") })
		converse(ctx, t, c, contexts.Question{Separate: true}, "b")
		return contexts.Result{Unchanged: true}, nil
	})
	turns := slices.Collect(s.Turns())
	assert.NotEqual(t, turns[1].Conversation.Number, turns[2].Conversation.Number)
}

func TestAGoroutineMayAskWhileAnActionEndsTheEpisode(t *testing.T) {
	for _, isLate := range []bool{false, true} {
		s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
			ask := func() { converse(ctx, t, c, contexts.Question{Order: contexts.Parallel, Separate: true}, "a") }
			if isLate {
				defer inGoroutine(ask)
			} else {
				inGoroutine(ask)
			}
			return contexts.Result{}, delegate(ctx, c, "done")
		})
		texts, _ := askedIn(s)
		assert.Equal(t, []string{"a", "done"}, texts, "late: %v", isLate)
		assert.Equal(t, 1.0, reward(t, s))
	}
}
