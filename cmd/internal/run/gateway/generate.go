package gateway

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"focus/agent"
	"focus/cmd/internal/run/gateway/wire"
	"focus/cmd/internal/run/tally"
	"focus/internal/blame"
	"focus/policy"
	"focus/rollout"
)

// generation is the work of getting the reply of one turn.
type generation struct {
	turn         *turn
	player       *agent.Agent
	request      *agent.Request
	conversation *conversation
	// reservedTokens is the most ids that it may sample.
	reservedTokens int
	// mayBeBranchPoint says that the session has an earlier turn, and that no other generation is running.
	mayBeBranchPoint bool
}

// startGeneration adds a turn to the session, and gets its reply in the background. The caller holds s.mu.
func (s *Session) startGeneration(player *agent.Agent, t *turn, freeTokens int) {
	request := &agent.Request{
		Prompt:    t.prompt,
		Tools:     t.req.Tools,
		Before:    t.anchors,
		Spent:     s.sampledTokens,
		MaxTokens: t.req.MaxTokens,
		Stop:      t.req.Stop,
		KeepStop:  t.req.KeepStop,
		// The program gets the text as from vLLM. Rewards and rows read the message, which is trimmed.
		KeepBlanks: true,
	}
	// The seed and the id come from the prompt and from the number of equal prompts before it. So three equal
	// requests get three different seeds, and the order in which other prompts arrive changes none of them.
	// A replayed turn has the parent's id already.
	for equalPrompts := 0; t.id == "" || s.turnByID[t.id] != nil; equalPrompts++ {
		request.Place = strconv.FormatUint(t.prompt.Tokens.Hash(), 16) + "." + strconv.Itoa(equalPrompts)
		t.id = rollout.DeriveID("reply", string(s.expansion.Task.Key()), s.expansion.Branch, request.Place)
	}
	s.addTurn(t)
	if !t.isReplayed() {
		s.endReplay()
	}

	s.reservedTokens += freeTokens
	s.running++
	s.waiting.begin()
	g := generation{
		turn:             t,
		player:           player,
		request:          request,
		conversation:     s.conversationFor(t),
		reservedTokens:   freeTokens,
		mayBeBranchPoint: s.running == 1 && len(s.turns) > 1 && len(t.choices) == 1,
	}
	ctx, cancel := context.WithCancel(g.conversation.ctx)
	t.cancel = cancel
	s.busy.Go(func() { s.generate(ctx, g) })
}

// addTurn records that t was requested.
func (s *Session) addTurn(t *turn) {
	// Only a request that comes after a reply can mean that the program has thrown that reply away.
	isFirst := t == t.firstOfPrompt()
	for _, earlier := range t.lastMessage.turns {
		if isFirst && earlier.repliedAt > 0 && earlier.req.SameAgent(&t.req) && earlier.req.Shape.Equal(&t.req.Shape) {
			earlier.repeatedBy = t
		}
	}
	s.clock++
	t.requestedAt = s.clock
	t.waiters = 1
	t.done = make(chan struct{})
	s.turns = append(s.turns, t)
	s.turnByID[t.id] = t
	t.lastMessage.turns = append(t.lastMessage.turns, t)
	// The program has got over the last refusal, for example by a compaction. So that is not why the rollout ends.
	s.lastRefusal = nil
}

// generate gets the reply of a turn, from the policy or from the parent, and commits it.
func (s *Session) generate(ctx context.Context, g generation) {
	t := g.turn
	defer close(t.done)
	defer t.cancel()
	defer s.recoverPanic()
	t.err = errSessionOver // stays after a panic

	taken := t.parentReply
	err := s.visitWorkspace(g)
	if err == nil && taken == nil {
		g.request.Spent = g.spentBefore()
		// An outage is waited for here. If the program saw it, it might give up and be scored for that.
		err = blame.Await(ctx, func() (err error) {
			taken, err = g.player.Take(ctx, &s.expansion, g.request)
			return err
		})
		if err == nil {
			s.model.limitCalls(t, taken)
		}
	}
	var tokens []wire.Token
	if err == nil {
		tokens, err = s.listTokens(ctx, t, taken)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.endGeneration(g)
	t.err = err
	if err != nil {
		s.release(g.conversation)
		s.withdraw(ctx, t)
		return
	}
	s.commit(t, taken)
	t.reply.Tokens = tokens
	if taken.PictureToken {
		s.endAtPictureToken(t)
	}
}

// endGeneration frees what a generation had reserved, and wakes the requests that wait for that.
func (s *Session) endGeneration(g generation) {
	s.clock++
	g.turn.repliedAt = s.clock
	if g.turn.graceTimer != nil {
		g.turn.graceTimer.Stop()
	}
	s.reservedTokens -= g.reservedTokens
	s.running--
	s.waiting.end()
	if s.generationEnded != nil {
		close(s.generationEnded)
		s.generationEnded = nil
	}
}

// withdraw removes a turn that got no reply. It is in no row, and does not count against the limit of turns.
func (s *Session) withdraw(ctx context.Context, t *turn) {
	isTurn := func(other *turn) bool { return other == t }
	s.turns = slices.DeleteFunc(s.turns, isTurn)
	t.lastMessage.turns = slices.DeleteFunc(t.lastMessage.turns, isTurn)
	delete(s.turnByID, t.id)

	switch {
	case ctx.Err() != nil:
		// The session has ended or the client has left, so nothing has failed. For example, the main agent
		// exits while a subagent waits for a reply. The row of that subagent is then marked as unfinished.
		tally.CountCancelled.Add(s.counts, 1)
		t.err = context.Canceled
		if t.anchor != nil {
			t.anchor.nextCancelled = true
		}
	case errors.Is(t.err, agent.ErrNoTokens):
		t.answerEmpty()
	case errors.Is(t.err, policy.ErrContextFull):
		// Only the policy has found that the prompt is too long. The program can still compact and go on.
		promptTokens := t.prompt.Tokens.Len()
		t.err = s.recordRefusal(t, wire.TooLong(promptTokens+1, promptTokens))
	default:
		// The policy has failed. What the program does without a model must not become a reward.
		s.fail(t.err)
	}
}

// commit adds a reply to the forest. That happens before the program gets it, because the next request may
// follow at once.
func (s *Session) commit(t *turn, taken *agent.Taken) {
	t.Taken = taken
	s.model.numberCalls(t)
	t.reply = replyOf(t.id, taken)
	if t.req.API == wire.Responses {
		t.reply.ReasoningTokens = s.model.reasoningTokens(taken)
	}
	if t.isPlain() {
		s.model.fillPlain(t)
	}
	t.idsDiffer = s.model.idsDiffer(t)
	sent := t.req.Sent(t.reply)
	if t.shaping.hasPrefill() {
		sent = s.model.sendContinuation(t)
	}
	t.replyNode = t.lastMessage.newChild(sent, taken.Message)
	t.replyNode.source = t
	t.replyNode.isReply = true
	if ids, ok := s.model.extendedIDs(t, ""); ok {
		t.replyNode.makeAnchor(ids)
	}
	t.lastMessage.children = append(t.lastMessage.children, t.replyNode)
	s.sampledTokens += spentTokens(taken)

	if t.isReplayed() {
		// The parent and its other branches share this Turn, so it must not change.
		t.replyNode.modelHistory = taken.Turn.Conversation.Messages
		return
	}
	taken.Turn.Transition = &rollout.Transition{Action: taken.Action, ToolCalls: len(taken.Message.ToolCalls)}
	taken.Turn.Covers = t.replyNode.depth()
	taken.Turn.Conversation = &rollout.Conversation{Messages: t.replyNode.modelHistory, Tools: t.req.Tools, Plain: t.isPlain()}
	if s.expansion.Step != nil {
		s.expansion.Step([]*rollout.Turn{taken.Turn})
	}
}

// replyOf returns what the program is told about a sampled turn.
func replyOf(id string, taken *agent.Taken) wire.Reply {
	message := taken.Message
	reply := wire.Reply{
		ID:           id,
		Reasoning:    message.Reasoning,
		Text:         taken.AsSampled,
		StopString:   taken.Stop,
		PromptTokens: taken.Turn.PrefixLen,
		OutputTokens: len(taken.Turn.Sampled()),
	}
	switch {
	case taken.Stop != "" && len(message.ToolCalls) == 0:
		reply.Finish = wire.StopString
	case taken.Turn.Finish != rollout.FinishStop:
		reply.Finish = wire.Length
	}
	// Each call gets an id of ours. When the call comes back, that id tells which of two equal replies it is from.
	for i, call := range message.ToolCalls {
		call.ID = wire.CallID(id, i)
		reply.Calls = append(reply.Calls, call)
	}
	return reply
}
