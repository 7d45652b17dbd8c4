package gateway

import (
	"context"
	"errors"
	"strconv"
	"time"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/batch/tally"
	"focus/policy"
	"focus/rollout"
)

// generation is the work of getting the reply of one turn.
type generation struct {
	turn         *turn
	player       *agent.Agent
	request      *agent.Request
	conversation *conversation
	// reservedTokens is the most tokens that the generation may sample.
	reservedTokens int
	// foldedBefore is [budget].folded when the generation was admitted.
	foldedBefore int
	// mayBeBranchPoint says that the session has an earlier turn, and that no other generation is running.
	mayBeBranchPoint bool
}

// startGeneration adds a turn to the session, and gets its reply in the background. The caller holds s.mu.
func (s *scheduler) startGeneration(player *agent.Agent, t *turn) {
	request := &agent.Request{
		Prompt:    t.prompt,
		Tools:     t.req.Tools,
		Before:    t.anchors,
		Spent:     s.budget.sampled,
		MaxTokens: s.budget.limitOf(t.req.MaxTokens),
		Stop:      t.req.Stop,
		KeepStop:  t.req.KeepStop,
		// The program gets the text as from vLLM. Rewards and rows read the message, which is trimmed.
		KeepBlanks: true,
	}
	// The seed and the id come from the prompt and from the number of equal prompts before it. So three equal
	// requests get three different seeds, and the order in which other prompts arrive changes none of them.
	// A replayed turn has the parent's id already.
	for equalPrompts := 0; t.id == "" || s.forest.turnByID[t.id] != nil; equalPrompts++ {
		request.Place = strconv.FormatUint(t.prompt.Tokens.Hash(), 16) + "." + strconv.Itoa(equalPrompts)
		t.id = rollout.DeriveID("reply", string(s.expansion.Task.Key()), s.expansion.Branch, request.Place)
	}
	s.forest.addTurn(t)
	s.clock++
	t.requestedAt = s.clock
	t.waiters = 1
	t.expectedTokens = t.prompt.Tokens.Len()
	if t.base != nil {
		t.expectedTokens = t.base.Turn.PrefixLen // the new length is known only after the fold
	}
	t.requestTime = time.Now()
	t.done = make(chan struct{})
	t.released = make(chan struct{})
	s.life.forgetScoredRefusal()
	if !t.isReplayed() {
		s.replayer.stopTiming()
	}

	reserved := s.budget.reserve(t.req.MaxTokens)
	s.waiting.begin()
	g := generation{
		turn:             t,
		player:           player,
		request:          request,
		conversation:     s.reservations.conversationFor(s.life.ctx, t),
		foldedBefore:     s.budget.folded,
		reservedTokens:   reserved,
		mayBeBranchPoint: s.budget.running == 1 && len(s.forest.turns) > 1 && len(t.choices) == 1,
	}
	s.generations.Go(func() { s.generate(g.conversation.ctx, g) })
}

// generate gets the reply of a turn, from the policy or from the parent, and commits it.
func (s *scheduler) generate(ctx context.Context, g generation) {
	t := g.turn
	defer close(t.done)
	defer s.life.recoverPanic()
	t.err = errSessionOver // stays after a panic
	taken, tokens, err := s.getReply(ctx, g)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.endGeneration(g)
	defer s.holdReply(t)
	t.err = err
	if err != nil {
		s.reservations.release(g.conversation)
		s.withdraw(ctx, t)
		return
	}
	s.commit(t, taken, tokens)
}

// getReply records or checks the workspace, and then samples the reply. It runs without s.mu, because both take long.
func (s *scheduler) getReply(ctx context.Context, g generation) (*agent.Taken, []wire.Token, error) {
	if s.workspace != nil {
		if err := s.workspace.beforeReply(g); err != nil {
			s.life.fail(err)
			return nil, nil, err
		}
	}
	if g.turn.shown != nil && !g.turn.continuesReply() && !g.turn.isReplayed() {
		return s.foldedReply(ctx, g)
	}
	return s.sampler.reply(ctx, g)
}

// endGeneration frees what a generation had reserved, and wakes the requests that wait for that.
func (s *scheduler) endGeneration(g generation) {
	s.clock++
	g.turn.repliedAt = s.clock
	s.waiting.end()
	s.budget.release(g.reservedTokens)
}

// withdraw removes a turn that got no reply, and decides what the error of its generation means for the program and the
// session.
func (s *scheduler) withdraw(ctx context.Context, t *turn) {
	s.forest.removeTurn(t)
	refused, isRefused := errors.AsType[refusedPrompt](t.err)
	switch {
	case errors.Is(t.err, errFoldEnded):
		t.err = errSessionOver
	case ctx.Err() != nil:
		// The session has ended, so nothing has failed. For example, a known agent
		// exits while a subagent waits for a reply. The row of that subagent is then marked as unfinished.
		s.counts.add(tally.CountCancelled)
		t.err = context.Canceled
		if t.anchor != nil {
			t.anchor.nextCancelled = true
		}
	case isRefused:
		t.err = s.recordRefusal(t, refused.error)
	case errors.Is(t.err, agent.ErrNoTokens):
		t.answerEmpty()
	case errors.Is(t.err, policy.ErrContextFull):
		// Only the policy has found that the prompt is too long. The program can still compact and go on.
		promptTokens := t.prompt.Tokens.Len()
		t.err = s.recordRefusal(t, wire.TooLong(promptTokens+1, promptTokens))
	default:
		// The policy has failed. What the program does without a model must not become a reward.
		s.life.fail(t.err)
	}
}

// commit adds a reply to the forest, and charges it to the budget. That happens before the program gets the reply,
// because the next request may follow at once.
func (s *scheduler) commit(t *turn, taken *agent.Taken, tokens []wire.Token) {
	s.forest.addReply(t, taken)
	t.showReply()
	s.budget.spend(spentTokens(taken))
	if !t.isReplayed() && s.expansion.Step != nil {
		s.expansion.Step([]*rollout.Turn{taken.Turn})
	}
	t.reply.Tokens = tokens
	// The model has not finished a reply in which it has sampled a picture token, so the program does not get it.
	if taken.PictureToken {
		t.err = errSessionOver
		s.life.stopAt(rollout.StopPictureToken)
	}
}
