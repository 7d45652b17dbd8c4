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

// Parsing says how well the model has written its replies. The warning about unread calls reads it.
type Parsing struct {
	// Calls counts the complete replies with a tool call. Unread counts the replies among them that the parser could
	// not read.
	Calls  int `json:"replies_with_calls"`
	Unread int `json:"replies_with_calls_unread"`
	// Malformed is the part of Unread that no other parser reads either.
	Malformed int `json:"replies_with_calls_malformed,omitempty"`
	// EmptyReplies counts the replies to the task that have neither a text nor a call.
	EmptyReplies int `json:"empty_replies,omitempty"`
	// Visible counts the mistakes of the policy, about which it got a message, and [CallInFold].
	Visible map[string]int `json:"failures_shown_to_policy"`
	// Accepted counts the calls that only ran because of a leniency, by its name.
	Accepted map[rollout.Leniency]int `json:"calls_accepted_by_leniency,omitempty"`
	// FirstUnread is a reply with a call that only the parser Dialect can read, and FirstMalformed one that no parser
	// reads. They are not stored.
	FirstUnread    string `json:"-"`
	Dialect        string `json:"-"`
	FirstMalformed string `json:"-"`
}

func (p *Parsing) add(o *Parsing) {
	p.Calls += o.Calls
	p.Unread += o.Unread
	p.Malformed += o.Malformed
	p.EmptyReplies += o.EmptyReplies
	sum(&p.Visible, o.Visible)
	sum(&p.Accepted, o.Accepted)
	if p.FirstUnread == "" {
		p.FirstUnread = o.FirstUnread
		p.Dialect = o.Dialect
	}
	p.FirstMalformed = cmp.Or(p.FirstMalformed, o.FirstMalformed)
}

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
	c.t.Dialect = cmp.Or(c.t.Dialect, dialect)
	example := &c.t.FirstUnread
	if dialect == "" {
		c.t.Malformed++
		example = &c.t.FirstMalformed
	}
	if *example == "" {
		text, _ := decode(t.Sampled())
		*example = shortened(ctx, text)
	}
}

// MostlyMalformed reports whether another parser would not help with most of the unread calls.
func (p Parsing) MostlyMalformed() bool { return 2*p.Malformed > p.Unread }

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
func (p Parsing) PoorlyRead() bool {
	return p.Calls >= enoughCalls && p.Unread*unreadShare > p.Calls
}
