package replies

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"focus/internal/host/pausetime"
	"focus/rollout"
)

// Full is the answer of a policy whose window has no room for a reply.
type Full struct {
	Kind   string `json:"kind"`
	Server string `json:"server"`
	Status int    `json:"status,omitempty"`
	Detail string `json:"detail,omitempty"`
	Error  string `json:"error"`
}

// payloads are reused, because the log copies them.
var payloads = sync.Pool{New: func() any { return new([]byte) }}

// Ask sends a request to the policy. begun is nil, or has the first ids of the reply, which the request must continue.
// A [Full] comes together with the policy's error.
type Ask func(begun []rollout.TokenID, sp rollout.SamplingParams) (rollout.Completion, *Full, error)

// Generate answers a request of a task from the log, or calls ask. A reply and a [Full] are logged, other
// errors are not. A Full from the log comes without an error. paused is the policy's total of pauses, or nil.
func (l *Log) Generate(ctx context.Context, task string, prompt rollout.Tokens, sp rollout.SamplingParams, paused func() time.Duration, ask Ask) (rollout.Completion, *Full, error) {
	if err := l.offloadPrompt(prompt); err != nil {
		return rollout.Completion{}, nil, err
	}
	n := name{taskHash(task), replyKey(prompt, sp)}
	if c, full, ok := l.loggedAnswer(n.task, prompt, sp); ok {
		l.replayed.Add(1)
		return c, full, nil
	}
	old, hasOld := l.findUnderOtherLimit(n.task, prompt, sp)
	if hasOld && !old.needsRest {
		l.addAnswer(n, old.reply, old.full)
		l.adopt(old.name)
		return old.reply, old.full, nil
	}
	if hasOld {
		ask = ask.withRest(old.reply)
	}
	l.asked.Add(1)
	sent := l.send(n)
	watch := pausetime.Start(paused)
	c, full, err := ask(nil, sp)
	sent.ended.Store(err == nil || !errors.Is(ctx.Err(), context.Canceled))
	// The latency counts towards a search's wall time when the reply comes from the log, so it has no pause.
	c.Started, c.Latency = watch.Began().Round(0), watch.Elapsed()
	if full != nil || err == nil {
		l.addAnswer(n, c, full)
	}
	if hasOld && err == nil {
		l.adopt(old.name)
	}
	return c, full, err
}

// loggedAnswer returns the answer that the log has to a request with this very limit of tokens.
func (l *Log) loggedAnswer(task uint64, prompt rollout.Tokens, sp rollout.SamplingParams) (rollout.Completion, *Full, bool) {
	for form := range formsOf(sp) {
		if k, payload, ok := l.get(name{task, replyKey(prompt, form)}, kindReply, kindFull); ok {
			return decodeAnswer(k, payload)
		}
	}
	return rollout.Completion{}, nil, false
}

// addAnswer logs full, or else the reply.
func (l *Log) addAnswer(n name, c rollout.Completion, full *Full) {
	if full != nil {
		payload, _ := json.Marshal(full) // strings and numbers can always be written
		l.add(kindFull, n, payload)
		return
	}
	payload := payloads.Get().(*[]byte)
	*payload = appendReply((*payload)[:0], c)
	l.add(kindReply, n, *payload)
	payloads.Put(payload)
}

// decodeAnswer returns what the policy answered. It returns false if the payload is not valid.
func decodeAnswer(k kind, payload []byte) (c rollout.Completion, full *Full, ok bool) {
	if k == kindReply {
		c, ok = decodeReply(payload)
		return c, nil, ok
	}
	full = new(Full)
	return c, full, json.Unmarshal(payload, full) == nil
}

// Score answers a request for the logprobs of ids from the log, or calls ask.
func (l *Log) Score(task, request string, prefix rollout.Tokens, ids []rollout.TokenID, ask func() ([]float32, error)) ([]float32, error) {
	n := name{taskHash(task), scoresKey(request, prefix, ids)}
	if _, payload, ok := l.get(n, kindScores); ok {
		r := reader{b: payload}
		if out := r.floats(len(payload) / 4); r.ended() {
			return out, nil
		}
	}
	out, err := ask()
	if err == nil {
		l.add(kindScores, n, appendFloats(nil, out))
	}
	return out, err
}
