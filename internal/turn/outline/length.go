package outline

import (
	"focus/rollout"
)

// Length counts the tokens that the policy has sampled for a rollout, also in turns that its episode lacks.
type Length struct {
	Tokens int `json:"tokens,omitempty"`
	// QuestionTokens has a list for each place at which a manager has asked, with the tokens of each question.
	QuestionTokens [][]int `json:"question_tokens,omitempty"`
}

// LengthOf returns the length of a rollout.
func LengthOf(s *rollout.State) Length {
	var length Length
	var asked []*rollout.Turn
	endPlace := func() {
		if len(asked) > 0 {
			length.QuestionTokens = append(length.QuestionTokens, tokensByQuestion(asked))
		}
		asked = nil
	}
	for t := range s.Turns() {
		switch {
		case t.Fold != nil:
			// An untrained question counts too, or the model could move its work there to escape a penalty.
			length.Tokens += sampled(t)
			asked = append(asked, t)
		case t.Unused() == "": // neither an opponent nor a reply that was lost on its way
			length.Tokens += sampled(t)
			endPlace()
		}
	}
	endPlace()
	return length
}

// tokensByQuestion adds up the turns of each question. The turns of questions that were asked together can alternate.
func tokensByQuestion(turns []*rollout.Turn) (tokens []int) {
	begun := map[int]int{}
	for _, t := range turns {
		if t.Kind().Separate() {
			if at, found := begun[t.Conversation.Number]; found {
				tokens[at] += sampled(t)
				continue
			}
			begun[t.Conversation.Number] = len(tokens)
		}
		tokens = append(tokens, sampled(t))
	}
	return tokens
}
