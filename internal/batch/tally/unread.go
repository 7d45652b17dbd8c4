package tally

import (
	"cmp"
	"context"
	"fmt"
	"unicode/utf8"

	"focus/internal/batch/unread"
	"focus/internal/fault/secret"
	"focus/rollout"
)

// A parser that does not fit the model reads none of its calls, and one that fits reads nearly
// all.
const (
	// enoughCalls is the number of replies with a call that are needed for a warning. One task
	// with eight rollouts has about as many.
	enoughCalls = 20
	// The run warns when more than one in unreadShare of these replies could not be
	// read.
	unreadShare = 3
	// exampleRunes is the maximum length of the example in the warning.
	exampleRunes = 240
)

// Read counts the replies with a tool call, and the replies among them that the parser could not read. It keeps the
// first of these as an example.
func (c *Counters) Read(ctx context.Context, turns []*rollout.Turn, decode func([]rollout.TokenID) (string, []int), tools []rollout.ToolSchema) {
	for _, t := range turns {
		calls, ok, dialect := unread.Check(t, decode, t.ToolsOr(tools))
		if !calls {
			continue
		}
		c.mu.Lock()
		c.t.Calls++
		if !ok {
			c.countUnread(ctx, t, decode, dialect)
		}
		c.mu.Unlock()
	}
}

// countUnread counts a reply that the parser of dialect would read, or none if that is empty.
func (c *Counters) countUnread(ctx context.Context, t *rollout.Turn, decode func([]rollout.TokenID) (string, []int), dialect string) {
	c.t.Unread++
	c.t.First.Dialect = cmp.Or(c.t.First.Dialect, dialect)
	example := &c.t.First.Unread
	if dialect == "" {
		c.t.Malformed++
		example = &c.t.First.Malformed
	}
	if *example == "" {
		text, _ := decode(t.Sampled())
		*example = shortened(ctx, text)
	}
}

// MostlyMalformed reports whether another parser would not help with most of the unread calls.
func (t Tally) MostlyMalformed() bool { return 2*t.Malformed > t.Unread }

// shortened returns a text in quotes, without control characters. It leaves out the middle of a
// long text, because a call is often at the end.
func shortened(ctx context.Context, text string) string {
	text = secret.Of(ctx).Scrub(text) // nobody could find a secret after it was cut in two
	if utf8.RuneCountInString(text) <= exampleRunes {
		return fmt.Sprintf("%q", text)
	}
	r := []rune(text)
	return fmt.Sprintf("%q … %q", string(r[:exampleRunes/2]), string(r[len(r)-exampleRunes/2:]))
}

// PoorlyRead reports whether more than a third of the calls could not be read.
func (t Tally) PoorlyRead() bool {
	return t.Calls >= enoughCalls && t.Unread*unreadShare > t.Calls
}
