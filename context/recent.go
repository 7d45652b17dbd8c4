package contexts

import (
	"context"
	"fmt"
	"slices"

	"focus/internal/config/defaults"
	"focus/rollout"
)

// KeepRecent keeps the seed and the last messages, and does not call the model. Tool
// results without their call are dropped too, so fewer than Keep messages may stay.
//
// Beyond Keep, it keeps the user's open request. It also keeps results that the model has not read and the notes of
// other managers, as far as they fit the context length.
//
// A literal needs a Trigger, or else it compacts only by hand. [NewKeepRecent] sets one.
type KeepRecent struct {
	Base
	// Keep is the number of messages that stay after the first messages of the task. With 0 only the
	// task and the open request stay, but [NewKeepRecent] takes 0 for 4.
	Keep int `yaml:"keep" default:"4"`
}

// NewKeepRecent returns a manager that keeps the last messages when the trigger fires. A
// keep of 0 means 4, and a nil trigger means [PromptTokens] with its default.
func NewKeepRecent(keep int, trigger Trigger) (KeepRecent, error) {
	m := KeepRecent{Trigger: trigger, Keep: keep}
	if err := m.Validate(); err != nil {
		return KeepRecent{}, fmt.Errorf("context keep_recent: %w", err)
	}
	m = defaults.Fill(m)
	if trigger == nil {
		m.Trigger = PromptTokens{}
	}
	return m, nil
}

// Validate returns an error if Keep is negative.
func (m KeepRecent) Validate() error {
	if m.Keep < 0 {
		return fmt.Errorf("keep: %d, must be at least 0", m.Keep)
	}
	return nil
}

// Abilities says that a manager with a trigger also compacts a context that is almost full.
func (m KeepRecent) Abilities() Abilities {
	can := m.foldingAbilities()
	can.OnlyAppends = is[KeepRecent]
	can.Options = m
	return can
}

// Compact drops the messages between the seed and the last ones.
func (m KeepRecent) Compact(_ context.Context, c Compaction) (Result, error) {
	if c.onlySeed() {
		return Result{}, ErrDeclined
	}
	pinned, from := m.selectKept(&c)
	messages := slices.Concat(c.Seed, pinned, c.Messages[from:])
	if len(messages) == len(c.Messages) && !m.mustRelieve(&c) {
		return Result{}, ErrDeclined
	}
	return Result{Messages: messages, State: c.State, Effect: effectDropped, Replaced: rollout.Span{Start: c.SeedLen(), End: from}}, nil
}

// selectKept returns where the last messages begin, and the older ones that stay before them.
func (m KeepRecent) selectKept(c *Compaction) (pinned []rollout.Message, from int) {
	if m.Keep == 0 {
		return c.requestBefore(len(c.Messages)), len(c.Messages)
	}
	counted := c.cutFrom(len(c.Messages) - m.Keep)
	unread := c.unreadFrom()
	// After four calls in one reply, the last four messages are results without their call. So unread can come first.
	for from = min(counted, unread); from < unread; from = c.cutFrom(from + 1) {
		pinned = c.pinnedBefore(from)
		if c.leavesRoom(pinned, from, 0) {
			return pinned, from
		}
	}
	pinned = c.pinnedBefore(unread)
	request := c.requestBefore(unread)
	switch {
	case c.fitsWindow(pinned, unread):
		return pinned, unread
	case c.fitsWindow(request, unread):
		return request, unread
	}
	return c.pinnedBefore(counted), counted
}

// pinnedBefore returns the notes and the open request, as far as they stand before a position.
func (c *Compaction) pinnedBefore(end int) (pinned []rollout.Message) {
	request := c.openRequest()
	for i := c.SeedLen(); i < end; i++ {
		if slices.Contains(request, i) || c.Messages[i].Summary {
			pinned = append(pinned, c.Messages[i])
		}
	}
	return pinned
}
