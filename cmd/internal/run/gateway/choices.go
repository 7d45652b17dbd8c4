package gateway

import (
	"slices"

	"focus/agent"
	"focus/cmd/internal/run/gateway/wire"
)

// A request with n above 1, or with several prompts, has one turn for each reply. They are its choices.

// choicesOfPrompt returns t and the other choices of its request that have the same prompt, in their order.
func (t *turn) choicesOfPrompt() []*turn {
	n := 1 + t.req.More
	first := t.choice - t.choice%n
	return t.choices[first : first+n]
}

// firstOfPrompt returns the first of [turn.choicesOfPrompt]. That can be t.
func (t *turn) firstOfPrompt() *turn { return t.choicesOfPrompt()[0] }

// isPassedOver reports whether the program has gone on with another choice for the same prompt, and not with t.
// Nobody runs the calls of such a reply, and it is no summary, although its conversation ends with it.
func (t *turn) isPassedOver() bool {
	return !t.used && slices.ContainsFunc(t.choicesOfPrompt(), func(c *turn) bool { return c.used })
}

// steps counts the requests that have a turn. A vote with n: 20 is one step, as it is one step of the program.
func (f *forest) steps() (n int) {
	for _, t := range f.turns {
		n += boolToInt(t.choice == 0)
	}
	return n
}

// spentBefore returns how much of the rollout's tokens the turn of g must take as spent. Each choice gets the limit
// that it would have if the choices were sampled one after the other, so no limit depends on timing.
//
// Say 250 tokens are left, and a reply may have 100. Two choices start at once. The third waits for the first, and
// for the second too unless the first has left enough for it.
func (g generation) spentBefore() int {
	t := g.turn
	spent := g.request.Spent
	most := g.reservedTokens
	if t.req.MaxTokens > 0 {
		most = min(most, t.req.MaxTokens)
	}
	for i, earlier := range t.choices[:t.choice] {
		running := t.choice - i
		if g.player.Room(spent+running*most) >= most {
			break
		}
		<-earlier.done
		if earlier.Taken != nil {
			spent += spentTokens(earlier.Taken)
		}
	}
	return spent
}

// spentTokens returns how much a reply takes of the rollout's tokens.
func spentTokens(taken *agent.Taken) int {
	// How far a server samples beyond a stop string is not the model's choice, so those ids use up no budget.
	return len(taken.Turn.Sampled())
}

// answerEmpty gives a choice for which the earlier ones have left no token an empty reply that is cut. An error would
// also keep the earlier replies from the program, and the long ones that have caused it would not be trained.
func (t *turn) answerEmpty() {
	t.err = nil
	t.reply = wire.Reply{ID: t.id, Finish: wire.Length, PromptTokens: t.prompt.Tokens.Len()}
}

// canRepeatChoices reports whether t is the first choice of a request whose replies a retry can get. It cannot if
// one was cancelled after the client had left.
func (t *turn) canRepeatChoices() bool {
	lost := func(c *turn) bool { return c.repliedAt > 0 && c.err != nil }
	return t.choice == 0 && !slices.ContainsFunc(t.choices, lost)
}

// anyChoiceUsed reports whether a later request builds on a reply to the request of t.
func (t *turn) anyChoiceUsed() bool {
	return slices.ContainsFunc(t.choices, func(c *turn) bool { return c.used })
}
