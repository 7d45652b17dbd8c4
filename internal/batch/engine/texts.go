package engine

import (
	"slices"
	"strings"

	"focus/env"
	"focus/env/reward"
)

// These are the values of a reward's key `text`, which chooses the text that the reward reads.
const (
	TextAnswer         = env.TextAnswer
	TextReply          = env.TextReply
	TextPromptAndReply = env.TextPromptAndReply
)

// samplesFor adapts the samples to one reward: it adds the text that the reward's key `text` chooses, and the facts
// about the environment.
func (j *rewardScorer) samplesFor(p Reward, samples []reward.Sample) []reward.Sample {
	if p.Text == "" && !j.hasTools && !j.multiTurn {
		return samples
	}
	own := slices.Clone(samples)
	for i, s := range samples {
		own[i].EnvHasTools = j.hasTools
		own[i].MultiTurn = s.MultiTurn || j.multiTurn
		switch p.Text {
		case TextAnswer:
			own[i].Chosen = new(s.Answer())
		case TextReply:
			own[i].Chosen = new(s.Text)
		case TextPromptAndReply:
			own[i].Chosen = new(j.promptAndReply(s))
		}
	}
	return own
}

// promptAndReply returns the prompt and the completion as one text. It keeps the special tokens, because rewards that
// read this text look for the start of the model's turn. The ids are decoded together, as Search-R1 does: a tokenizer
// can drop the blank at the start of a text.
func (j *rewardScorer) promptAndReply(s reward.Sample) string {
	if j.decode != nil && len(s.PromptTokens) > 0 {
		text, _ := j.decode(slices.Concat(s.PromptTokens, s.Tokens))
		return text
	}
	var parts []string
	for _, m := range s.Prompt {
		parts = append(parts, m.Content)
	}
	return strings.Join(append(parts, s.Text), "\n")
}
