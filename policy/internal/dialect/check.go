package dialect

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"focus/policy"
	"focus/rollout"
)

// A logprob must be in (unknownLogprob, maxLogprob]. vLLM writes -9999 for an
// unknown logprob, and rounding can give values a little above 0.
const (
	unknownLogprob = -1000
	maxLogprob     = 1e-6
)

// needIDs tells the user what to do when a server returns no token ids.
const needIDs = "use vLLM 0.10.2 or newer, which has return_token_ids"

// Piece is a reply, or a part of one, that passed the checks.
type Piece struct {
	IDs      []rollout.TokenID
	Logprobs []float32
	// Finish is abort for every reply that the server ended early, also by a limit of its own.
	Finish  rollout.Finish
	Matched rollout.TokenID
	// Cached is how many ids of the prompt were in the server's cache; -1 is unknown.
	Cached int
	// Spans have the server's names of the weights. They cover IDs, or there are none.
	Spans []rollout.VersionSpan
	// TopIDs and TopLogprobs have Request.Top entries for each scored id but the first.
	TopIDs      []rollout.TokenID
	TopLogprobs []float32
	// Arrays has what the request asked for.
	Arrays rollout.Arrays
	// Prompt is the answer to a request with Expand, which gets no ids.
	Prompt []rollout.TokenID
}

// Errors for replies without a field that only some servers have.
var (
	ErrNoIDs  = errors.New("the reply has no token ids: " + needIDs)
	ErrNoEcho = errors.New("the reply has no prompt_token_ids: " + needIDs)
)

// check returns the reply if it passes all checks. The piece shares no memory
// with the reply.
func check(r *reply, o *Request) (Piece, error) {
	if r.finish == string(rollout.FinishAbort) && len(r.logprobs) == 0 {
		// A request that was aborted in the queue can lack all other fields.
		return Piece{Finish: rollout.FinishAbort, Matched: -1}, nil
	}
	ids, err := r.sampled()
	if err == nil {
		err = r.checkSpans(len(ids))
	}
	if err == nil {
		err = r.checkUsage(o, len(ids))
	}
	if err == nil {
		err = r.checkEcho(o)
	}
	if err == nil {
		err = r.checkLogprobs(ids)
	}
	if err != nil {
		return Piece{}, err
	}
	p := Piece{IDs: slices.Clone(ids), Logprobs: slices.Clone(r.logprobs), Cached: r.cached, Spans: r.spans}
	p.Finish, p.Matched, err = r.ending(o, ids)
	return p, err
}

// sampled returns the ids of the reply, from either of the two fields that can
// have them.
func (r *reply) sampled() ([]rollout.TokenID, error) {
	switch {
	case r.choices != 1:
		return nil, fmt.Errorf("%d choices for one prompt", r.choices)
	case r.hasIDs && r.hasNames && !slices.Equal(r.ids, r.names):
		return nil, fmt.Errorf("token_ids and logprobs have different ids (%d and %d); does a proxy change the replies?", len(r.ids), len(r.names))
	case r.hasIDs:
		return r.ids, nil
	case r.hasNames:
		return r.names, nil
	}
	return nil, ErrNoIDs
}

// checkUsage compares the number of ids with the usage field.
func (r *reply) checkUsage(o *Request, n int) error {
	switch {
	case r.promptTokens < 0 || r.completionTokens < 0:
		return fmt.Errorf("the reply has no usage field, so the number of its ids cannot be checked")
	case r.completionTokens != n:
		return fmt.Errorf("the reply has %d ids, but usage says %d", n, r.completionTokens)
	case r.promptTokens != o.Prompt.Len():
		return fmt.Errorf("usage says %d prompt ids, but %d were sent: %w", r.promptTokens, o.Prompt.Len(), policy.ErrEcho)
	}
	return nil
}

// checkEcho compares the prompt that the server returned with the one that was
// sent.
func (r *reply) checkEcho(o *Request) error {
	if !o.Echo {
		return nil
	}
	if !r.hasPrompt {
		return ErrNoEcho
	}
	if len(r.prompt) != o.Prompt.Len() {
		return fmt.Errorf("the server used %d prompt ids, but %d were sent: %w", len(r.prompt), o.Prompt.Len(), policy.ErrEcho)
	}
	at := 0
	for part := range o.Prompt.Chunks() {
		if !slices.Equal(part, r.prompt[at:at+len(part)]) {
			for i, id := range part {
				if r.prompt[at+i] != id {
					return fmt.Errorf("prompt id %d was sent as %d, but the server used %d: %w", at+i, id, r.prompt[at+i], policy.ErrEcho)
				}
			}
		}
		at += len(part)
	}
	return nil
}

// checkLogprobs checks that each id has a possible logprob.
func (r *reply) checkLogprobs(ids []rollout.TokenID) error {
	if !r.hasLogprobs && len(ids) > 0 {
		return fmt.Errorf("the reply has no logprobs: the server must support `logprobs: 0`")
	}
	if len(r.logprobs) != len(ids) {
		return fmt.Errorf("the reply has %d ids, but %d logprobs", len(ids), len(r.logprobs))
	}
	for i, lp := range r.logprobs {
		if !known(lp) {
			return fmt.Errorf("the logprob of id %d at position %d is unknown (%v)", ids[i], i, lp)
		}
	}
	return nil
}

// checkSpans checks that the spans of weights, if there are any, cover n ids in order.
func (r *reply) checkSpans(n int) error {
	at := 0
	for i, span := range r.spans {
		if span.Start != at || span.End < at || i == len(r.spans)-1 && span.End != n {
			return fmt.Errorf("weight_versions do not cover the %d ids of the reply: span %d is from %d to %d", n, i, span.Start, span.End)
		}
		at = span.End
	}
	return nil
}

// known is false for NaN too.
func known(lp float32) bool { return lp > unknownLogprob && lp <= maxLogprob }

// ending checks why the reply ended and returns the finish and the matched stop
// id.
func (r *reply) ending(o *Request, ids []rollout.TokenID) (rollout.Finish, rollout.TokenID, error) {
	n := len(ids)
	if early := slices.IndexFunc(ids[:max(n-1, 0)], func(id rollout.TokenID) bool { return slices.Contains(o.Sampling.StopIDs, id) }); early >= 0 {
		return "", -1, fmt.Errorf("id %d at position %d of %d is a stop id, but the reply went on: the server ignores stop_token_ids", ids[early], early, n)
	}
	if n > o.Max {
		return "", -1, fmt.Errorf("the reply has %d ids, but max_tokens was %d", n, o.Max)
	}
	switch finish := rollout.Finish(r.finish); {
	case (finish == rollout.FinishLength || finish == rollout.FinishAbort) && n > 0 && slices.Contains(o.Sampling.StopIDs, ids[n-1]):
		// The model has ended its reply. SGLang looks at an abort first, and SGLang 0.5 also at the length.
		return rollout.FinishStop, ids[n-1], nil
	case finish == rollout.FinishAbort:
		return finish, -1, nil
	case n == 0:
		return "", -1, fmt.Errorf("the reply has finish_reason %q, but no ids", r.finish)
	case finish == rollout.FinishStop && r.stop == stopByText && len(o.Sampling.StopStrings) > 0:
		if slices.Contains(o.Sampling.StopIDs, ids[n-1]) {
			return finish, ids[n-1], nil // SGLang finds the stop string "<" in "<|im_end|>"
		}
		return finish, -1, nil
	case finish == rollout.FinishStop && r.stop == stopByText:
		return "", -1, fmt.Errorf("a stop string ended the reply, but none was sent; does the server have its own stop strings?")
	case finish == rollout.FinishStop && r.stop == stopByID && r.stopID != ids[n-1]:
		return "", -1, fmt.Errorf("stop id %d ended the reply, but the last id is %d: the server removes the stop id", r.stopID, ids[n-1])
	case finish == rollout.FinishStop:
		return finish, ids[n-1], nil
	case finish == rollout.FinishLength && n < o.Max:
		return rollout.FinishAbort, -1, nil
	case finish == rollout.FinishLength:
		return finish, -1, nil
	}
	return "", -1, fmt.Errorf("unknown finish_reason %q", r.finish)
}

// checkScore returns the logprobs of a prompt. It ignores the one id that the
// server sampled after it.
func checkScore(r *reply, o *Request) (Piece, error) {
	n := o.Prompt.Len() - r.scoredFrom
	switch {
	case r.choices != 1:
		return Piece{}, fmt.Errorf("%d choices for one prompt", r.choices)
	case !r.hasLogprobs || !r.hasNames:
		return Piece{}, fmt.Errorf("the reply has no logprobs and ids for the prompt: the server cannot score")
	case len(r.logprobs) < n || len(r.names) < n:
		return Piece{}, fmt.Errorf("the reply has %d ids and %d logprobs for a prompt of %d", len(r.names), len(r.logprobs), n)
	case !slices.Equal(r.names[:n], o.Prompt.From(r.scoredFrom)):
		return Piece{}, fmt.Errorf("the server scored other ids than those that were sent: %w", policy.ErrEcho)
	}
	scores := slices.Clone(r.logprobs[:n])
	for i, lp := range scores[1:] {
		if !known(lp) {
			return Piece{}, fmt.Errorf("the logprob of id %d at position %d is unknown (%v)", r.names[i+1], i+1, lp)
		}
	}
	scores[0] = float32(math.NaN())
	return Piece{Logprobs: scores}, nil
}
