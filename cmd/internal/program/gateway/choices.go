package gateway

import (
	"slices"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
)

// A request with n above 1, or with several prompts, has one turn for each reply. These turns are called its choices.

// choicesOfPrompt returns t and the other choices of its request that have the same prompt, in their order.
func (t *turn) choicesOfPrompt() []*turn {
	n := 1 + t.req.More
	first := t.choice - t.choice%n
	return t.choices[first : first+n]
}

// firstOfPrompt returns the first choice of the turn's request that has the same prompt. That can be the turn itself.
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

// spentBefore returns how many of the rollout's tokens count as spent when this generation starts to sample. Each
// choice of a request gets the limit that it would have if the choices were sampled one after the other, so no limit
// depends on timing.
//
// Say 250 tokens are left, and a reply may have 100. Two choices start at once. The third waits for the first. It also
// waits for the second, unless the first has left enough tokens.
func (g generation) spentBefore() int {
	t := g.turn
	spent := g.request.Spent
	most := g.reservedTokens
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

// spentTokens returns how many tokens a reply takes from the rollout's budget.
func spentTokens(taken *agent.Taken) int {
	// How far a server samples beyond a stop string is not the model's choice, so those ids use up no budget.
	return len(taken.Turn.Sampled())
}

// answerEmpty gives a choice an empty, truncated reply, because the earlier choices of its request have used up the
// tokens. An error would also keep the earlier replies from the program, and those long replies would not be trained.
func (t *turn) answerEmpty() {
	t.err = nil
	t.reply = wire.Reply{ID: t.id, Finish: wire.Length, PromptTokens: t.prompt.Tokens.Len()}
}

// canRepeatChoices reports whether the turn is the first choice of a request whose replies a retry can get. A retry
// cannot get them if one generation has ended with an error.
func (t *turn) canRepeatChoices() bool {
	lost := func(c *turn) bool { return c.repliedAt > 0 && c.err != nil }
	return t.choice == 0 && !slices.ContainsFunc(t.choices, lost)
}

// anyChoiceUsed reports whether a later request builds on a reply to the request of t.
func (t *turn) anyChoiceUsed() bool {
	return slices.ContainsFunc(t.choices, func(c *turn) bool { return c.used })
}
