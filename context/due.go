package contexts

import (
	"fmt"
	"iter"
	"slices"

	"focus/internal/turn/branchdata"
	"focus/policy"
	"focus/rollout"
)

// Turns fires when the model has made a number of replies since the manager's last compaction.
// It works as the trigger of a [Base], also within [AnyOf].
type Turns struct {
	// Every is the number of replies from one compaction to the next. Default (0) 1.
	Every int `yaml:"every" default:"1"`
}

// Fires returns false, because the number of turns cannot be read from a prompt. [Base.ShouldCompact]
// counts them in the rollout.
func (Turns) Fires(rollout.Tokens, any) bool { return false }

// Validate returns an error if Every is negative.
func (t Turns) Validate() error {
	if t.Every < 0 {
		return fmt.Errorf("every: %d, must be at least 1", t.Every)
	}
	return nil
}

// leaves walks the single triggers within a trigger, also through nested [AnyOf]. A nil trigger has none.
func leaves(t Trigger) iter.Seq[Trigger] {
	return func(yield func(Trigger) bool) { yieldLeaves(t, yield) }
}

func yieldLeaves(t Trigger, yield func(Trigger) bool) bool {
	t = byValue(t)
	several, ok := t.(AnyOf)
	if !ok {
		return t == nil || yield(t)
	}
	for _, each := range several.triggers {
		if !yieldLeaves(each, yield) {
			return false
		}
	}
	return true
}

// checkWrapped refuses a trigger of the user that embeds a trigger whose method Fires does not say when it is due. Only
// [Base] can evaluate such a trigger, and it would then pass over the wrapper's own method.
func checkWrapped(trigger Trigger, a Agent) error {
	for wrapper := range leaves(trigger) {
		for _, hidden := range hiddenBy(wrapper, 0) {
			switch hidden := hidden.(type) {
			case Turns:
				return fmt.Errorf("the trigger %T wraps Turns, which never fires there: use Turns itself, and give the manager its own ShouldCompact", wrapper)
			case PromptTokens:
				if hidden.Max == 0 && atMost(defaultPromptTokens, windowOf(a)/2) < defaultPromptTokens {
					return fmt.Errorf("the trigger %T wraps PromptTokens, which does not know the context length there: set its Max", wrapper)
				}
			}
		}
	}
	return nil
}

// hiddenBy returns the single triggers that a trigger of the user wraps, at any depth.
func hiddenBy(wrapper Trigger, depth int) (all []Trigger) {
	for _, inner := range wrappedBy(wrapper) {
		t, ok := inner.(Trigger)
		if !ok || depth == maxWrappers {
			continue
		}
		for leaf := range leaves(t) {
			all = append(all, leaf)
			all = append(all, hiddenBy(leaf, depth+1)...)
		}
	}
	return all
}

// firesOnTokens reports whether a prompt is above a limit, and a compaction can be expected to free room.
func firesOnTokens(rs *rollout.State, tokens, limit int, a Agent) bool {
	if limit == 0 || tokens <= limit {
		return false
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

// firesOtherwise reports whether a trigger fires for another reason than the length of the prompt.
func firesOtherwise(trigger Trigger, rs *rollout.State, prompt rollout.Tokens) bool {
	for t := range leaves(trigger) {
		switch t := t.(type) {
		case PromptTokens:
		case Turns:
			last, _ := lastOwnRewrite(rs)
			if repliesAfter(rs, last.At) >= max(1, t.Every) {
				return true
			}
		default:
			if t.Fires(prompt, rs.Env) {
				return true
			}
		}
	}
	return false
}

// MustRelieve reports whether a trigger has fired that only a compaction resets. The manager must not decline then:
// with its counter of calls used up, the environment would refuse all further calls.
func (b Base) MustRelieve(c *Compaction) bool {
	for t := range leaves(b.Trigger) {
		if _, resets := outermost[Reliever](t, 0); resets && t.Fires(c.Prompt, c.State) {
			return true
		}
	}
	return false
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
