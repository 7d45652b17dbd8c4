package agent

import (
	"slices"

	contexts "focus/context"
	"focus/parser"
	"focus/rollout"
)

// This file says where a reply is cut into segments, and what they cost.

// chooseSegments sets where replies are cut at no cost, and returns the defaults of the manager that hold then.
func (a *Agent) chooseSegments() contexts.Defaults {
	c, d := &a.cfg, a.manager.defaults
	cut, ok := contexts.SegmentationOf(c.Context)
	readsCalls := parser.Unnamed(c.Parser) && a.hasTools()
	inChunks := SegmentsAreSteps(c.Context, c.Parser) && !readsCalls
	// The steps of a game are its moves. If segments used them, the same replies would get another reward.
	isGame := parser.Unnamed(c.Parser) && a.envCan.Moves && !a.envCan.OneMove && !c.Legacy.SegmentsUseMoves
	if !ok || inChunks && !isGame {
		return d
	}
	a.segments = &cut
	a.fillSegmentLimits()
	if d.Action != rollout.ActionTokenChunk {
		return d
	}
	d = contexts.Defaults{FinalAnswer: true} // the others are for chunks that are steps
	if inChunks && !c.EnvIgnoresSegments {
		d.Action = rollout.ActionTokenChunk // a user's game in Go may read each chunk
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
		own, ok := m.(contexts.Defaulter)
		return ok && own.Defaults().Action == rollout.ActionTokenChunk
	}
	_, isList := m.(*contexts.List)
	return readsChunks(p) && !isList
}

func readsChunks(p parser.Parser) bool {
	return slices.Contains(p.Abilities().Kinds, rollout.ActionTokenChunk)
}

// fillSegmentLimits sets the size of a segment, and the limit of a whole reply.
func (a *Agent) fillSegmentLimits() {
	c := &a.cfg
	if a.segments.Tokens == 0 {
		// A cut reply is continued, so the agent's limit is that of a segment.
		a.segments.Tokens = c.MaxTokens
		c.MaxTokens = 0
	}
	if a.segments.Tokens == 0 {
		a.segments.Tokens = DefaultMaxTokens
	}
	if c.MaxTokens == 0 {
		// A reply is as long as it could be if each segment were a step. So adding a tool does not cut it.
		c.MaxTokens = max(DefaultMaxTokens, min(c.MaxSteps, maxDefaultReply/a.segments.Tokens+1)*a.segments.Tokens)
	}
}

// maxDefaultReply is longer than any window. It keeps a product of two limits from overflowing.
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

// heldSegment returns the last turn of the task if the agent holds its reply, and else nil.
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

// endsReply reports whether no segment follows t. The environment then gets the reply, also one that a limit has cut.
func (x *exchange) endsReply(t *rollout.Turn, hit stopHit) bool {
	n := t.Context.Len() - t.PrefixLen
	switch {
	case t.Finish == rollout.FinishStop || t.Looped:
		return true
	case x.segments == nil:
		// Where each chunk is a step, the other limits end the rollout between two chunks.
		return x.final || n >= x.budget.replyTokens.left()
	}
	atBorder := hit.endsSegment || t.Finish == rollout.FinishLength && n >= t.Sampling.MaxTokens
	return !atBorder || n >= min(x.budget.room(), x.budget.window.left())
}

// endAtWindow ends a reply whose latest segment has filled a window of unknown length. Without segments, the
// environment would get the cut reply. Other branches share that segment, so a turn without ids carries it.
func (x *exchange) endAtWindow() *Taken {
	last := x.open.last
	t := rollout.NewTurn(x.Prompt.Tokens, rollout.Completion{Logprobs: last.Logprobs[:0], LogprobMode: last.LogprobMode, Finish: rollout.FinishLength, Matched: -1, Exact: true})
	t.Sampling = last.Sampling
	t.Anchor = last.Anchor[:0]
	if len(last.Arrays) > 0 {
		t.Earlier = last
	}
	return x.read(t, stopHit{})
}
