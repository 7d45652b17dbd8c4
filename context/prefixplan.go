package contexts

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/internal/turn/branchdata"
	"focus/internal/turn/content"
	"focus/policy"
	"focus/rollout"
)

// Plan is a compaction that is chosen before it is due, so that the agent can send its request in the background.
// Branches share the plan of their checkpoint. The agent gets it from [Abilities].Plan, and offers its result to
// Compact in [Compaction].Planned.
type Plan struct {
	// Ask requests the planned summary, and returns the result of the compaction as it was planned. It can run in
	// another goroutine, more than once, or never. Its argument has the agent and the seeds of the branch that asks,
	// and no session.
	Ask func(context.Context, Compaction) (Result, error)
	// Fits reports whether the plan still serves the compaction that has become due.
	Fits func(Compaction) bool
}

// isUnedited reports whether the messages, the seed and the instructions are those that the agent has given.
func (c *Compaction) isUnedited() bool {
	return c.Instructions == "" && slices.EqualFunc(c.Seed, c.Rollout.Seed, content.Same) &&
		slices.EqualFunc(c.Messages, c.Live().AppendTo(nil), content.Same)
}

// recordOfPlan returns the record of the turns that are sampled inside [Plan].Ask. It is nil anywhere else.
func (c *Compaction) recordOfPlan() *Asked {
	if c.Asked != nil {
		return nil
	}
	return branchdata.Get[*Asked](&c.Rollout)
}

// checkBackground returns an error if BackgroundTokens cannot work with a window, which is 0 if it is unknown.
func (c PrefixSummaryConfig) checkBackground(window int) error {
	if c.BackgroundTokens <= 0 {
		return notNegative("background_tokens", c.BackgroundTokens)
	}
	if c.InPlace {
		return errors.New("background_tokens: a summary in place needs the whole conversation, so it cannot be asked for early: remove in_place or background_tokens")
	}
	c = c.fitted(window)
	if room := window - c.ReserveTokens; room > 0 && c.BackgroundTokens+c.KeepRecentTokens >= room {
		return fmt.Errorf("background_tokens: %d and keep_recent_tokens: %d, must together be less than the %d tokens that reserve_tokens leaves of the window", c.BackgroundTokens, c.KeepRecentTokens, room)
	}
	return nil
}

// shouldPlan reports whether the prompt is within BackgroundTokens of the length above which it is compacted.
func (m *PrefixSummary) shouldPlan(rs rollout.State, p policy.Prompt, a Agent) bool {
	tokens := promptLength(&rs, p)
	due := m.tokenLimits(a).trigger
	return tokens <= due && firesOnTokens(&rs, tokens, due-m.cfg.BackgroundTokens, a)
}

// plan chooses the messages that a later summary will replace, and calls the hooks. It samples nothing. It returns
// [ErrDeclined] as Compact does.
func (m *PrefixSummary) plan(ctx context.Context, c Compaction) (Plan, error) {
	at, ofHook, err := m.prepare(ctx, c, PrefixCheckpoint{Phase: PhaseSelect, Reason: c.Reason})
	if err != nil {
		return Plan{}, err
	}
	ask := func(ctx context.Context, c Compaction) (Result, error) { return m.complete(ctx, c, at, ofHook) }
	version := c.Rollout.ContextVersion
	request := c.requestBefore(at.FirstKept)
	replaced := c.Prompt.Len() - c.promptTokens(request, at.FirstKept)
	fits := func(now Compaction) bool {
		// The plan fits if the kept messages still leave room, although a long result can have come since. The summary
		// is not read here: if its text decided whether it is used, the trained summaries would be a biased sample.
		kept := now.promptTokens(request, at.FirstKept)
		notes := m.maxNotesTokens(now.Agent)
		if now.Rollout.ContextVersion != version && now.Prompt.Len()-kept < min(notes, replaced/2) {
			// Masking has removed most of what the summary would replace, so the fold might free nothing.
			return false
		}
		return kept <= m.tokenLimits(now.Agent).trigger && now.leavesRoom(request, at.FirstKept, notes)
	}
	return Plan{Ask: ask, Fits: fits}, nil
}
