package agent

import (
	"cmp"
	"slices"

	contexts "focus/context"
	"focus/parser"
	"focus/rollout"
)

// This file decides where a reply is cut into segments, and whether each segment counts as a step.

// chooseSegments decides whether replies are cut into segments that cost no step. It returns the context manager's
// defaults as they apply after that choice.
func (a *Agent) chooseSegments() contexts.Defaults {
	c, d := &a.cfg, a.manager.defaults
	cut, ok := contexts.SegmentationOf(c.Context)
	readsCalls := parser.Unnamed(c.Parser) && a.hasTools()
	inChunks := SegmentsAreSteps(c.Context, c.Parser) && !readsCalls
	// In a game, MaxSteps limits the moves. If segments counted as steps, the same replies would get another reward.
	isGame := parser.Unnamed(c.Parser) && a.envCan.Moves && !a.envCan.OneMove
	if !ok || inChunks && !isGame {
		return d
	}
	a.segments = &cut
	a.fillSegmentSize()
	if d.Action != rollout.ActionTokenChunk {
		return d
	}
	// The manager's other defaults apply only where each chunk counts as a step.
	d = contexts.Defaults{FinalAnswer: true}
	if inChunks && !c.EnvIgnoresSegments {
		// The environment still gets each chunk, because a user's game in Go may read them.
		d.Action = rollout.ActionTokenChunk
	}
	return d
}

// SegmentsAreSteps reports whether each segment of a reply is a step in a rollout without tools or moves.
// [Config].MaxTokens then limits only the segment. p can be nil.
func SegmentsAreSteps(m contexts.Manager, p parser.Parser) bool {
	cut, ok := contexts.SegmentationOf(m)
	if !ok || len(cut.Stop) > 0 {
		return false
	}
	if parser.Unnamed(p) {
		return m.Abilities().Defaults.Action == rollout.ActionTokenChunk
	}
	return readsChunks(p) && m.Abilities().Members == nil
}

func readsChunks(p parser.Parser) bool {
	return slices.Contains(p.Abilities().Kinds, rollout.ActionTokenChunk)
}

// fillSegmentSize sets the size of a segment.
func (a *Agent) fillSegmentSize() {
	c := &a.cfg
	if a.segments.Tokens != 0 {
		return
	}
	// The manager names no size for a segment. It continues each truncated reply, so the agent's MaxTokens becomes
	// the size of a segment.
	isChosen := c.MaxTokens != 0 && !a.unchosen.steps
	a.segments.Tokens = cmp.Or(c.MaxTokens, usualReplyTokens)
	c.MaxTokens = 0
	if isChosen {
		c.MaxTokens = max(usualReplyTokens, a.longestInSegments())
	}
}

// longestInSegments returns how long a reply could be if each of its segments were a step, or 0 without segments. A
// manager can fold inside a reply, so the context length is not enough as its safety limit.
func (a *Agent) longestInSegments() int {
	if a.segments == nil {
		return 0
	}
	return min(a.cfg.MaxSteps, maxDefaultReply/a.segments.Tokens+1) * a.segments.Tokens
}

// maxDefaultReply bounds the default token limit of a reply in segments. It is longer than any context, and keeps the
// product of two limits from overflowing.
const maxDefaultReply = 1 << 24

// MaxReplyTokens returns the most ids of a whole reply. It is 0 where each chunk is a step, so that MaxSteps limits the reply too.
func (a *Agent) MaxReplyTokens() int {
	if a.segments == nil && a.action == rollout.ActionTokenChunk {
		return 0
	}
	return a.cfg.MaxTokens
}

// holdsSegments reports whether the environment gets a reply only after its last segment.
func (a *Agent) holdsSegments() bool {
	return a.segments != nil && a.action != rollout.ActionTokenChunk
}

// heldSegment returns the latest segment of an unfinished reply that the agent holds back from the environment, or nil
// if there is none.
func (a *Agent) heldSegment(s *rollout.State) *rollout.Turn {
	if !a.holdsSegments() {
		return nil
	}
	for t := range s.Backward() {
		if t.LeavesReplyOpen() {
			return t
		}
		if t.Tag == a.cfg.tag {
			break
		}
	}
	return nil
}

// endsReply reports whether a turn is the last segment of its reply. The environment then gets the reply, also one that
// a limit has truncated.
func (x *exchange) endsReply(t *rollout.Turn, hit stopHit) bool {
	n := t.Context.Len() - t.PrefixLen
	switch {
	case t.Finish == rollout.FinishStop || t.Looped:
		return true
	case x.segments == nil:
		// Where each chunk is a step, only the final answer and MaxReplyTokens end a reply early. The other limits end
		// the rollout between two chunks.
		return x.final || n >= x.budget.replyTokens.left()
	}
	atBorder := hit.endsSegment || t.Finish == rollout.FinishLength && n >= t.Sampling.MaxTokens
	return !atBorder || n >= min(x.budget.room(), x.budget.window.left())
}

// endAtWindow ends a reply whose latest segment has filled a context of unknown length. The environment must get the
// truncated reply, as it would without segments. Other branches share the latest segment, so a new turn without ids
// delivers the reply.
func (x *exchange) endAtWindow() *rollout.Turn {
	last := x.open.last
	t := rollout.NewTurn(x.Prompt.Tokens, rollout.Completion{Logprobs: last.Logprobs[:0], LogprobMode: last.LogprobMode, Finish: rollout.FinishLength, Matched: -1, Exact: true})
	t.Sampling = last.Sampling
	t.Anchor = last.Anchor[:0]
	if len(last.Arrays) > 0 {
		t.Earlier = last
	}
	return t
}
