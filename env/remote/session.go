package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/internal/turn/content"
	"focus/internal/turn/opening"
	"focus/rollout"
)

// Result is what a call or a reply leads to.
type Result = env.Effect[struct{}]

// Session is one session of a server. Its functions are never called at the same time,
// and not after Close.
//
// A function returns [env.Refuse] for a mistake of the model, and an [Error] if the server
// failed.
type Session struct {
	// Messages is the first conversation.
	Messages []rollout.Message
	// Tools are what the model may call in this session.
	Tools []rollout.ToolSchema
	// Call runs a tool. The arguments fit its schema.
	Call func(ctx context.Context, name string, arguments json.RawMessage) (Result, error)
	// Reply applies a reply without a tool call. Nil: such a reply is the answer and ends
	// the rollout.
	Reply func(ctx context.Context, text string) (Result, error)
	// Score returns the outcome of a rollout that has ended. It gets all messages after the
	// first conversation. Nil: the steps have the rewards, or the job's reward scores the
	// rollout.
	Score func(ctx context.Context, completion []rollout.Message) (*float64, error)
	// Ping asks whether the server still answers. It is called after a call or a reply that took
	// too long, which may not have returned yet.
	Ping func(ctx context.Context) error
	// Own says that the server has no other session.
	Own bool
	// Close ends the session.
	Close func() error
	// Lease is what [Protocol].End needs to end the session from another process, after this one
	// was killed. It is nil if the session ends with its connection.
	Lease []byte
}

// held is the session of a rollout. It is the rollout's workspace, because steps change it.
type held struct {
	*Session
	tools      *tools
	completion []rollout.Message
	// sampled adds up the replies so far. begun says that the last one goes on in another segment.
	sampled content.Sampled
	begun   bool
	// late says that a call has reached its time limit since the last look.
	late    atomic.Bool
	release func()
}

// pingTime is how long a server may take to answer a ping.
const pingTime = 5 * time.Second

// frozen returns an error if a step reached a time limit and the server does not answer a ping
// either. Then the action of the model is not the reason.
func (h *held) frozen(ctx context.Context, tr *rollout.Transition) error {
	late := h.late.Swap(false) || tr.Stop == rollout.StopTimeLimit
	if !late || h.Ping == nil {
		return nil
	}
	switch err := h.ping(ctx); {
	case err == nil:
	case h.Own && errors.Is(err, context.DeadlineExceeded):
		tr.Done, tr.Stop = true, rollout.StopTimeLimit // only this call can have blocked it
	default:
		return blame.Mark(blame.Outage, fmt.Errorf("a call reached its time limit, and the server does not answer a ping: %w", err))
	}
	return nil
}

func (h *held) ping(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pingTime)
	defer cancel()
	return h.Ping(ctx)
}

// Fork implements [rollout.Workspace]. Branches replay the actions instead.
func (h *held) Fork() (rollout.Workspace, error) {
	return nil, errors.New("a session of a server cannot be copied")
}

// Close ends the session and lets the next rollout have one.
func (h *held) Close() error {
	defer h.release()
	return h.Session.Close()
}

// TooLate is the result of a step after which the session cannot be used, because the server
// did not answer in time.
func TooLate() Result {
	return Result{Result: "error: the environment took too long", Done: true, Stop: rollout.StopTimeLimit}
}

// record adds a step to the completion.
func (h *held) record(tr *rollout.Transition, r content.Sampled) {
	if !h.begun {
		h.sampled.PromptTokens += r.PromptTokens
	}
	h.sampled.Tokens += r.Tokens
	h.sampled.Cut = r.Cut
	reply := rollout.Message{Role: rollout.RoleAssistant, Content: r.Content, Reasoning: r.Reasoning}
	switch a := tr.Action.(type) {
	case rollout.Calls:
		reply.Content, reply.ToolCalls = a.Content, a.Calls
	case rollout.Text:
		reply.Content = a.Content
	case rollout.TokenChunk:
		if h.begun = !a.Final; h.begun {
			return
		}
		reply.Content, reply.Reasoning = a.Reply, a.Reasoning
	}
	h.completion = append(append(h.completion, reply), tr.Observations...)
}

// Opening returns the first conversation of an environment that describes the task in its
// first observation. It becomes a part of the last message if that is one of the user,
// because some chat templates refuse two of them in a row. The observation is cut as the result of
// a tool is.
func Opening(limits env.Limits, prompt []rollout.Message, observation string) []rollout.Message {
	return opening.Of(opening.Parts{Prompt: prompt, Observation: limits.CutMessage(rollout.Message{Content: observation})})
}
