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

// Generate answers a request of a task from the log, or calls ask. A reply and a [Full] are logged, other
// errors are not. A Full from the log comes without an error. paused is the policy's total of pauses, or nil.
func (l *Log) Generate(ctx context.Context, task string, prompt rollout.Tokens, sp rollout.SamplingParams, paused func() time.Duration, ask func() (rollout.Completion, *Full, error)) (rollout.Completion, *Full, error) {
	if err := l.offloadPrompt(prompt); err != nil {
		return rollout.Completion{}, nil, err
	}
	n := name{taskHash(task), replyKey(prompt, sp)}
	k, payload, ok := l.get(n, kindReply, kindFull)
	if !ok && sp.MaxRepeated > 0 {
		// The caller cuts loops itself, so it can use a reply that was sampled to its end.
		sp.MaxRepeated = 0
		k, payload, ok = l.get(name{n.task, replyKey(prompt, sp)}, kindReply, kindFull)
	}
	if !ok && len(sp.StopStrings) > 0 {
		// A policy may ignore stop strings, so the reply to the same request without them is an answer too.
		// The logs of release 0.3.0 have only those.
		sp.StopStrings = nil
		k, payload, ok = l.get(name{n.task, replyKey(prompt, sp)}, kindReply, kindFull)
	}
	if ok {
		if c, full, ok := decodeAnswer(k, payload); ok {
			l.replayed.Add(1)
			return c, full, nil
		}
	}
	l.asked.Add(1)
	sent := l.send(n)
	watch := pausetime.Start(paused)
	c, full, err := ask()
	sent.ended.Store(err == nil || !errors.Is(ctx.Err(), context.Canceled))
	// The latency counts towards a search's wall time when the reply comes from the log, so it has no pause.
	c.Started, c.Latency = watch.Began().Round(0), watch.Elapsed()
	if full != nil {
		payload, _ := json.Marshal(full) // strings and numbers can always be written
		l.add(kindFull, n, payload)
	} else if err == nil {
		payload := payloads.Get().(*[]byte)
		*payload = appendReply((*payload)[:0], c)
		l.add(kindReply, n, *payload)
		payloads.Put(payload)
	}
	return c, full, err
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
