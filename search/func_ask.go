package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"

	"focus/rollout"
)

const (
	defaultQuestionSteps = 100
	maxQuestionSteps     = 1024
)

// Question is what a [Func] asks the policy. Its reply is in no training sequence, and is not trained.
type Question struct {
	// Messages is the whole conversation of the question. It is rendered from its text, and sampled ids in it are
	// ignored. Required.
	Messages []rollout.Message
	// MaxTokens is the token limit of each reply to the question. Default: with Tools, all the room in the context.
	// Otherwise 2,048 after the reasoning, or a quarter of the context length if that is less.
	MaxTokens int
	// Begin is a text with which the reply begins.
	Begin string
	// Stop has stop strings. The reply ends after the first one that it contains.
	Stop []string
	// Tools are the tools that the policy may call in its reply. RunTool returns the result of a call. It must not call
	// the tree, and after its error it can get the same calls again.
	Tools   []rollout.ToolSchema
	RunTool func(context.Context, rollout.ToolCall) (string, error)
	// Steps is how many replies may call tools. Then the policy must answer in words. Default: 100 with Tools.
	Steps int
}

// Reply is the last reply to a [Question].
type Reply struct {
	Text, Reasoning string
	// Logprobs has an entry for each sampled token. It is nil if the policy gives none.
	Logprobs []float32
	// Stop is the reason why the question's conversation has ended. Truncated says that a limit has cut the reply.
	Stop      rollout.StopReason
	Truncated bool
	// NoRoom says why the question has left no room for a reply, or is empty. It comes only together with [ErrNoRoom].
	NoRoom string
}

// ErrNoRoom says that a [Question] leaves no room for a reply. The replies to the other questions are returned with it.
var ErrNoRoom = errors.New("a question has no room for its reply")

// Ask lets the policy reply to each question, all at the same time. Their requests and tokens count in the budget.
func (t *FuncTree) Ask(questions ...Question) ([]Reply, error) {
	if err := t.enter("Ask"); err != nil {
		return nil, err
	}
	defer t.leave()
	asked := make([]Question, len(questions))
	compared := make([]Question, len(questions))
	for i, q := range questions {
		if why := q.fault(); why != "" {
			return nil, t.end(t.run.refuse(misusef("Ask: question %d %s", i, why)))
		}
		asked[i] = q.completed()
		compared[i] = asked[i]
		// The copy that is compared with a repeated call has no function, because functions are never equal.
		compared[i].RunTool = nil
	}
	of := func(can *Abilities) policyCall[Question, Reply] { return can.Ask }
	replies, err := askPolicy(t, "Ask", compared, of, asked)
	for i, r := range replies {
		replies[i].Logprobs = slices.Clone(r.Logprobs)
		if r.NoRoom != "" {
			err = fmt.Errorf("%w: %s", ErrNoRoom, r.NoRoom)
		}
	}
	return replies, err
}

// fault says what is wrong with a question, or returns "".
func (q *Question) fault() string {
	hasTools := len(q.Tools) > 0
	switch {
	case len(q.Messages) == 0:
		return "has no Messages"
	case q.MaxTokens < 0:
		return fmt.Sprintf("has MaxTokens %d, which must be at least 0", q.MaxTokens)
	case slices.Contains(q.Stop, ""):
		return "has an empty text in Stop"
	case hasTools != (q.RunTool != nil):
		return "must have both Tools and RunTool, or neither"
	case !hasTools && q.Steps != 0:
		return "has no Tools, and so one reply: remove Steps"
	case q.Steps < 0 || q.Steps > maxQuestionSteps:
		return fmt.Sprintf("has Steps %d, which must be from 0 to %d", q.Steps, maxQuestionSteps)
	}
	return ""
}

// completed returns a copy of the question with its defaults filled in, and without the sampled ids of its messages.
func (q Question) completed() Question {
	q.Messages = slices.Clone(q.Messages)
	for i, m := range q.Messages {
		q.Messages[i] = m.Whole()
		q.Messages[i].Sampled = nil
	}
	run := q.RunTool
	if run == nil {
		return q
	}
	q.Steps = cmp.Or(q.Steps, defaultQuestionSteps)
	// A panic of the tool becomes an error here. The caller of Plan runs the tool, so the recovery around the search's
	// function does not cover it.
	q.RunTool = func(ctx context.Context, c rollout.ToolCall) (_ string, err error) {
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("the tool %s has panicked: %v\n%s", c.Name, p, debug.Stack())
			}
		}()
		return run(ctx, c)
	}
	return q
}

// Score returns the logprobs that the policy gives to the reply of each request. The tokens that it reads count as
// prompt tokens in the budget. To score what a node has sampled, take the turns from [FuncNode.Sampled]. If a request is
// too long, the error is [rollout.ErrTooLongToScore], and the others are still scored.
func (t *FuncTree) Score(requests ...rollout.ScoreRequest) ([]rollout.ScoreResult, error) {
	if err := t.enter("Score"); err != nil {
		return nil, err
	}
	defer t.leave()
	requests = slices.Clone(requests)
	of := func(can *Abilities) policyCall[rollout.ScoreRequest, rollout.ScoreResult] { return can.Score }
	scores, err := askPolicy(t, "Score", requests, of, requests)
	for i, s := range scores {
		scores[i].Logprobs = slices.Clone(s.Logprobs)
		if s.TooLong != "" {
			err = fmt.Errorf("%w: %s", rollout.ErrTooLongToScore, s.TooLong)
		}
	}
	return scores, err
}

// policyCall is a function by which a search asks the policy: Ask or Score of [Abilities].
type policyCall[In, Out any] = func(ctx context.Context, in []In, fits func(Cost) bool) ([]Out, Cost, error)

// askPolicy sends a search's questions or requests for scores to the policy, waits for the answers, and charges their
// cost to the budget. compared is the form of the input by which a repeated call is recognised.
func askPolicy[In, Out any](t *FuncTree, method string, compared []In, of func(*Abilities) policyCall[In, Out], in []In) ([]Out, error) {
	if len(in) == 0 {
		t.countIdle(method)
		return nil, nil
	}
	r := t.run
	answer, err := t.wait(compared, func(ctx context.Context) (any, error) {
		// The function is looked up only when the request is sent, because each call of Plan brings its own abilities.
		send := of(&r.can)
		if send == nil {
			return nil, r.refuse(misusef("the search calls %s: give Search.Plan the function Abilities.%[1]s", method))
		}
		out, cost, err := send(ctx, in, r.fits)
		if err == nil || errors.Is(err, ErrEnded) {
			r.charge(cost)
		}
		if err == nil && len(out) != len(in) {
			return nil, r.refuse(misusef("Abilities.%s has returned %d results for %d requests", method, len(out), len(in)))
		}
		return out, err
	})
	out, _ := answer.([]Out)
	return slices.Clone(out), err
}

// Sampled returns the turns that the policy has sampled for the task since the node's parent, for
// [rollout.ScoreRequest].Turns. They lack the answers of the environment, because those hold rewards.
func (n *FuncNode) Sampled() []*rollout.Turn {
	turns := n.turnsWith((*rollout.Turn).IsReply)
	for i, t := range turns {
		turns[i] = new(*t)
		turns[i].Earlier = nil
		if t.Transition != nil {
			turns[i].Transition = &rollout.Transition{Action: t.Transition.Action}
		}
	}
	return turns
}
