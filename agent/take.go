package agent

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"

	contexts "focus/context"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// Request asks [Agent.Take] for one turn. The caller's own agent loop decides what the prompt is.
type Request struct {
	// Place names the request within its branch. The seed comes from it, so no other request may have it.
	Place  string
	Prompt policy.Prompt
	Tools  []rollout.ToolSchema
	// Before walks the earlier turns of the conversation, from the newest.
	Before iter.Seq[*rollout.Turn]
	// Spent is how much of MaxRolloutTokens is used.
	Spent int
	// MaxTokens lowers the limit of the reply, unless it is 0.
	MaxTokens int
	// Stop has strings that end the reply, except in its reasoning.
	Stop []string
	// KeepStop leaves the stop string in the text of the reply. The ids of the turn always have it.
	KeepStop bool
	// KeepBlanks asks for the reply's text with its original white space, in [Taken.AsSampled].
	KeepBlanks bool
}

// Taken is a turn with its reply as the parser has read it.
type Taken struct {
	Turn *rollout.Turn
	parser.Parsed
	// AsSampled is the content of the reply with its original white space, if the request asks for it; see
	// [parser.Reply.KeepBlanks].
	AsSampled string
	// Stop is the stop string that ended the reply. The turn has the ids up to the one that completes the string, and
	// Dropped counts the ids after it. Rest is empty, unless release 0.3.0 has recorded the turn without its stop
	// string: then it is the text between the last id and that string.
	Stop, Rest string
	Dropped    int
	// PictureToken says that the model has sampled one of [policy.Abilities].PictureIDs. The turn ends before that id.
	// The player must end the rollout with [rollout.StopPictureToken].
	PictureToken bool

	// shown is the reply as the context shows it, if a context manager has rewritten a part of it. Otherwise it is nil.
	shown *rollout.Message
}

// ErrNoTokens says that a rollout has sampled all tokens that it may.
var ErrNoTokens = errors.New("the rollout has no tokens left")

// Take takes one turn of an expansion, as the agent's own loop does: it derives the seed, applies the limits,
// asks the log of replies or the policy, and parses the reply. It is for players that have their own loop.
// The error is [policy.ErrContextFull] if the prompt leaves no tokens of the window or of MaxResponseTokens for a reply.
func (a *Agent) Take(ctx context.Context, e *Expansion, r *Request) (*Taken, error) {
	a, err := a.ForTask(&e.Task)
	if err != nil {
		return nil, err
	}
	a = a.playing(e)
	b := a.cfg.budgetAfter(r.Spent)
	b.addPrompt(a, r.Prompt.Tokens, r.Before)
	if r.MaxTokens > 0 {
		b.maxTokens = min(b.maxTokens, r.MaxTokens)
	}
	switch {
	case b.tokens.left() < 1:
		return nil, ErrNoTokens
	case b.response.left() < 1:
		// Reaching MaxResponseTokens is reported as a full context, because a compaction helps in both cases: it begins
		// a new training sequence.
		return nil, fmt.Errorf("the training sequence has reached agent.max_response_tokens: %w", policy.ErrContextFull)
	}
	x := &exchange{Request: *r, agent: a, task: &e.Task, branch: e.Branch, budget: &b, open: new(newReply(&r.Prompt))}
	t, hit, err := x.generate(ctx)
	if err != nil {
		return nil, err
	}
	return x.read(t, hit), nil
}

// Room returns how many ids the next reply may have, if the rollout has sampled spent ids so far.
func (a *Agent) Room(spent int) int {
	b := a.cfg.budgetAfter(spent)
	return min(b.maxTokens, b.tokens.left())
}

// exchange is one request to the policy, from its parameters to its parsed reply.
type exchange struct {
	Request
	agent  *Agent
	task   *rollout.Task
	branch string
	budget *budget
	open   *openReply
	// segments says where the reply is cut into segments that cost no step. It is nil if the request is
	// for no such segment.
	segments *contexts.Segmentation
	// final says that the reply is the final answer.
	final bool
}

// newExchange builds the request to the policy for the step's next reply or segment.
func (st *step) newExchange() *exchange {
	a, s := st.agent, st.state
	// The reply keeps its stop string, because the model wrote it, and environments look for it, as for "</search>".
	r := Request{Place: strconv.Itoa(s.Len()), Prompt: st.prompt, Tools: a.toolsIn(s), Before: s.Backward(), Stop: a.cfg.Stop, KeepStop: true}
	if q := a.cfg.question; q != nil {
		r.Place = strconv.Itoa(s.Len() + q.skipped)
	}
	x := &exchange{Request: r, agent: a, task: &s.Task, branch: s.Branch, budget: &st.budget, open: &st.reply, segments: a.segments, final: st.wantsAnswer()}
	if x.final && !a.holdsSegments() {
		// The final answer is not cut into segments, because the environment would end the rollout at its first chunk.
		x.segments = nil
	}
	return x
}

func (x *exchange) parameters() rollout.SamplingParams {
	c := &x.agent.cfg
	sp := c.Sampling
	sp.MaxTokens = x.budget.room()
	sp.OpenEnded = x.agent.unchosen.tokens && x.MaxTokens == 0
	sp.StopIDs = x.agent.can.StopIDs
	sp.StopStrings = x.Stop
	sp.MaxRepeated = c.MaxRepeatedTokens
	// The seed depends only on which request this is, and not on the order of requests. So a resumed
	// run asks the same, and finds the reply in its log. The tag keeps the seeds of folds and task turns apart.
	sp.Seed = rollout.DeriveSeed(strconv.FormatInt(c.Seed, 10), string(x.task.Key()), x.branch, x.Place, string(c.tag))
	if x.segments == nil {
		return sp
	}
	sp.StopStrings = slices.Concat(x.Stop, x.segments.Stop)
	// A segment that can reach the context length is requested with the larger limit of the whole reply. The turn then
	// shows whether the context length or the size of a segment has ended it.
	if x.segments.Tokens < x.budget.window.left() {
		sp.MaxTokens = min(sp.MaxTokens, x.segments.Tokens)
		sp.OpenEnded = false
	}
	return sp
}
