package gateway

import "focus/rollout"

// budget holds a session to its limits of turns and of sampled tokens, while several generations may run at once.
// It has no lock: the [scheduler] calls it under its own.
type budget struct {
	// room returns the most tokens that the next reply may have after the rollout has spent so many.
	room     func(spent int) int
	maxSteps int
	// ignoredLimit is a max_tokens that focus itself has told the program, or 0.
	ignoredLimit int
	// oneAtATime says that a generation may use all tokens that are left, because nobody knows what its folds need.
	oneAtATime bool

	// sampled counts the tokens of all replies. reserved counts the tokens that running generations may still sample.
	sampled, reserved int
	// folded counts those of the sampled tokens that a context manager has asked for.
	folded int
	// running counts the generations that have not ended.
	running int
	// generationEnded is closed when a generation ends. It is nil while nobody waits for that.
	generationEnded chan struct{}
}

// freeTokens returns the most tokens that a new reply may have, if the running generations sample nothing.
func (b *budget) freeTokens() int { return b.room(b.sampled) }

// limitOf returns the limit of a reply that a request chooses with its max_tokens, or 0 for none.
func (b *budget) limitOf(maxTokens int) int {
	if maxTokens == b.ignoredLimit {
		return 0
	}
	return maxTokens
}

// tokensFor returns the most tokens that a request with this max_tokens may sample for a reply. Without
// agent.max_tokens, only that limit lets several requests share the rollout's tokens at the same time.
func (b *budget) tokensFor(maxTokens int) int {
	if limit := b.limitOf(maxTokens); limit > 0 {
		return min(limit, b.freeTokens())
	}
	return b.freeTokens()
}

// limitReached returns the limit that allows no further turn after so many steps, or an empty string.
func (b *budget) limitReached(steps int) rollout.StopReason {
	switch {
	case b.freeTokens() < 1:
		return rollout.StopMaxTokens
	case steps >= b.maxSteps:
		return rollout.StopMaxSteps
	}
	return ""
}

// mustWait reports whether a request for so many replies has to wait until a running generation has ended.
// maxTokens is the request's own limit, or 0.
func (b *budget) mustWait(steps, replies, maxTokens int) bool {
	if b.running == 0 {
		return false
	}
	// The end of the session would cancel the running generations, although the budget has admitted them.
	if b.oneAtATime || b.limitReached(steps) != "" {
		return true
	}
	// The running generations may use tokens that the new turn counts on. Say 150 tokens are left, a reply may have
	// 100, and one is running. The new turn may sample between 50 and 100, and only the end of that reply tells.
	free := b.tokensFor(maxTokens)
	return b.room(b.sampled+b.reserved+(replies-1)*free) < free
}

// nextEnd returns a channel that is closed when the next generation ends.
func (b *budget) nextEnd() <-chan struct{} {
	if b.generationEnded == nil {
		b.generationEnded = make(chan struct{})
	}
	return b.generationEnded
}

// reserve records that a generation starts, and returns the most tokens that it may sample.
func (b *budget) reserve(maxTokens int) (tokens int) {
	tokens = b.tokensFor(maxTokens)
	b.reserved += tokens
	b.running++
	return tokens
}

// release records that a generation has ended, which had reserved so many tokens. It wakes the requests that wait.
func (b *budget) release(tokens int) {
	b.reserved -= tokens
	b.running--
	if b.generationEnded != nil {
		close(b.generationEnded)
		b.generationEnded = nil
	}
}

// spend counts the tokens of a finished reply.
func (b *budget) spend(tokens int) { b.sampled += tokens }
