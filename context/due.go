package contexts

import (
	"fmt"
	"slices"

	"focus/internal/turn/branchdata"
	"focus/policy"
	"focus/rollout"
)

// Turns fires when the model has made a number of replies since the manager's last compaction.
type Turns struct {
	// Every is the number of replies from one compaction to the next. Default (0) 1.
	Every int `yaml:"every" default:"1"`
}

// Fires counts the replies of the rollout. It returns false for an input that does not come from [Base].
func (t Turns) Fires(in TriggerInput) bool {
	if in.rollout == nil {
		return false
	}
	last, _ := lastOwnRewrite(in.rollout)
	return repliesAfter(in.rollout, last.At) >= max(1, t.Every)
}

// Abilities is empty, because the trigger only fires.
func (Turns) Abilities() TriggerAbilities { return TriggerAbilities{} }

// Validate returns an error if Every is negative.
func (t Turns) Validate() error {
	if t.Every < 0 {
		return fmt.Errorf("every: %d, must be at least 1", t.Every)
	}
	return nil
}

// firesOnTokens reports whether a prompt is above a limit, and a compaction can be expected to free room. rs may be nil.
func firesOnTokens(rs *rollout.State, tokens, limit int, a Agent) bool {
	if limit == 0 || tokens <= limit {
		return false
	}
	if rs == nil {
		return true
	}
	last, found := lastOwnRewrite(rs)
	if !found || !last.FreedNothing() {
		return true
	}
	// The last fold has freed too little, for example because the task alone is above the limit. A fold before each
	// turn would use half of the steps. What the last fold has left will stay again, so the next fold waits until it
	// can free as much.
	if tokens >= 2*last.After {
		return true
	}
	// A fold can also help before the prompt has doubled, because a kept turn does not stay for ever. If one long
	// result filled the context, a fold frees room again once that result is old.
	stays, known := wouldStay(rs, last, a)
	return known && (stays <= last.TokenLimit || tokens >= 2*stays)
}

// wouldStay returns the tokens that a compaction would leave now, if it keeps as many messages as the last one has.
func wouldStay(rs *rollout.State, last rollout.Rewrite, a Agent) (tokens int, known bool) {
	if last.Lasting == 0 || a == nil {
		return 0, false
	}
	if last.Kept == 0 {
		return last.Lasting, true
	}
	from := rs.Messages.Len()
	for left := last.Kept; left > 0 && from > len(rs.Seed); {
		from--
		if rs.Messages.At(from).Role != rollout.RoleTool {
			left--
		}
	}
	kept, err := renderedTokens(a.Policy(), rs.Messages.From(from))
	return last.Lasting + kept, err == nil
}

// renderedTokens returns how many tokens the last messages of a conversation add to its prompt. A short message stands
// in for the earlier ones, so that a long task is not tokenized in each turn.
func renderedTokens(p policy.Policy, messages []rollout.Message) (int, error) {
	opening := []rollout.Message{rollout.User("Go on.")}
	without, err := p.Prepare(opening, nil)
	if err != nil {
		return 0, err
	}
	if len(messages) > 0 && messages[0].Role == rollout.RoleUser {
		// A short reply is inserted, because some templates refuse two user messages in a row. It adds a few tokens, so
		// the trigger rather waits than folds in vain.
		opening = append(opening, rollout.Assistant("Yes."))
	}
	with, err := p.Prepare(slices.Concat(opening, messages), nil)
	return with.Tokens.Len() - without.Tokens.Len(), err
}

// firesOtherwise reports whether the trigger fires for another reason than the length of the prompt.
func (b Base) firesOtherwise(c *Compaction) bool {
	in := c.triggerInput()
	in.ignoresLength = true
	return b.Trigger != nil && b.Trigger.Fires(in)
}

func (c *Compaction) triggerInput() TriggerInput {
	return TriggerInput{Prompt: c.Prompt, State: c.State, rollout: &c.Rollout, agent: c.Agent}
}

// mustRelieve reports whether a trigger has fired that only a compaction resets.
func (b Base) mustRelieve(c *Compaction) bool {
	in := c.triggerInput()
	in.onlyRelieving = true
	return abilitiesOfTrigger(b.Trigger).Relieve != nil && b.Trigger.Fires(in)
}

// repliesAfter counts the whole replies that a rollout has made after a given number of turns.
func repliesAfter(rs *rollout.State, turns int) int {
	replies := 0
	left := len(rs.Given) + rs.Len() - turns
	for t := range rs.History() {
		if left <= 0 {
			break
		}
		left--
		if t.IsReply() && !t.LeavesReplyOpen() {
			replies++
		}
	}
	return replies
}

// countOwnRewrites counts the compactions that the currently called context manager has made in the rollout.
func countOwnRewrites(rs *rollout.State) int {
	n := 0
	for r := range rs.Rewrites.Backward() {
		if r.Manager == branchdata.Position(rs) {
			n++
		}
	}
	return n
}

func lastOwnRewrite(rs *rollout.State) (rollout.Rewrite, bool) {
	for r := range rs.Rewrites.Backward() {
		if r.Manager == branchdata.Position(rs) {
			return r, true
		}
	}
	return rollout.Rewrite{}, false
}
