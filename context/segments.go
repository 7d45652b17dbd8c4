package contexts

import (
	"errors"
	"fmt"
	"slices"

	"focus/policy"
	"focus/rollout"
)

// Segments samples each reply in chunks of at most Tokens token ids, so search can branch in the middle of it.
//
// The environment and the other managers get each reply once, when it is whole, and it costs one step. The exception
// is Segments alone, with no text to end at, no tools and no named parser: there each chunk is an action for the
// environment. It is also a step, except in a game of several moves; see [focus/env.Abilities].Moves.
type Segments struct {
	AppendOnly
	// Tokens is the maximum number of tokens of one segment. Required, at least 1.
	Tokens int `yaml:"tokens"`
	// stop is a pointer, so that values of Segments can be compared.
	stop *[]string
}

// Segmentation says where replies are cut.
type Segmentation struct {
	// Tokens is the most ids of a segment; 0 is the agent's limit.
	Tokens int
	// Stop has the texts after which a segment ends.
	Stop []string
}

// SegmentationOf returns where m cuts replies, and false if it does not. m may be nil.
func SegmentationOf(m Manager) (Segmentation, bool) {
	if cut := AbilitiesOf(m).Segmentation; cut != nil {
		return *cut, true
	}
	return Segmentation{}, false
}

// EndingAt returns s with segments that also end on the token that completes one of the texts, in the reasoning too.
func (s Segments) EndingAt(texts ...string) Segments {
	s.stop = nil
	if len(texts) > 0 {
		s.stop = new(slices.Clone(texts))
	}
	return s
}

// Abilities limits each request to Tokens, branches after every chunk and adds no final-answer turn. Its CheckPolicy
// returns the error of [Segments.Validate], or an error if the policy does not work with token ids.
func (s Segments) Abilities() Abilities {
	can := s.keepingAbilities(is[Segments])
	can.OnlyAppends = is[Segments]
	can.Options = s
	can.Defaults = Defaults{MaxTokens: s.Tokens, Action: rollout.ActionTokenChunk, BranchPoints: rollout.EveryDecision{}}
	can.Segmentation = &Segmentation{Tokens: s.Tokens}
	if s.stop != nil {
		can.Segmentation.Stop = *s.stop
	}
	can.CheckPolicy = bothChecks(can.CheckPolicy, s.checkPolicy)
	return can
}

func (s Segments) checkPolicy(p policy.Policy) error {
	if err := s.Validate(); err != nil {
		return fmt.Errorf("context segments: %w", err)
	}
	return checkExact(p)
}

func (s Segments) continuing() AppendOnly { return AppendOnly{Base: s.Base, Continuation: true} }

// Validate returns an error if Tokens is less than 1, or a text is empty.
func (s Segments) Validate() error {
	if s.Tokens < 1 {
		return fmt.Errorf("tokens: %d, must be at least 1: set it to the most tokens of a segment", s.Tokens)
	}
	if s.stop != nil && slices.Contains(*s.stop, "") {
		return errors.New("stop: has an empty text; remove it")
	}
	return nil
}

// Prepare continues an unfinished reply, whatever Continuation says.
func (s Segments) Prepare(rs rollout.State, a Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	return s.continuing().Prepare(rs, a, tools)
}
