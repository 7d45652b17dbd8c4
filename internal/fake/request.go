package fake

import (
	"net/http"
	"slices"

	"focus/rollout"
)

// Request is a completion request after parsing.
type Request struct {
	// Number is the number of the request on this server, from 0, in order of
	// arrival.
	Number int64
	Model  string
	// Prompt has the ids of Pictures in place of their marks. A rule and a record get the ids as they
	// were sent, and no Pictures.
	Prompt   []rollout.TokenID
	Pictures []Picture
	// Wanted is the max_tokens that was sent. MaxTokens is also limited by the
	// window.
	MaxTokens, Wanted int
	Temperature       float64
	TopP, MinP        float64
	TopK              int64
	// Seed is −1 if none was sent.
	Seed           int64
	StopIDs        []rollout.TokenID
	IgnoreEOS      bool
	Logprobs       int64 // −1 if not requested
	PromptLogprobs int64 // −1 if not requested
	Echo           bool
	ReturnIDs      bool
	IDStrings      bool
	Stream         bool
	RequestID      string
	SessionID      string
	CacheSalt      string
	// Header of the request.
	Header http.Header
	// Body is the original body.
	Body []byte

	// raw is the prompt as it is in Body.
	raw []byte
	eos rollout.TokenID
	// sent has the pictures as they are in Body.
	sent []sentPicture
	// choices is n in the request. Only 1 is supported.
	choices int64
	// generate says that the request came to generatePath.
	generate bool
	// expertsFrom is the first position whose experts are wanted. Only SGLang is asked for arrays.
	expertsFrom             int64
	wantsExperts, wantsMask bool
	// wantsSupport asks SGLang for the logprobs of all ids of the mask.
	wantsSupport bool
}

// reset clears r and keeps its buffers.
func (r *Request) reset() {
	*r = Request{
		Prompt: r.Prompt[:0], StopIDs: r.StopIDs[:0], Body: r.Body[:0],
		choices: 1, Wanted: 16, Temperature: 1, TopP: 1, Seed: -1, Logprobs: -1, PromptLogprobs: -1,
	}
}

// clone returns a copy that stays valid after the request.
func (r *Request) clone() Request {
	c := *r
	c.Prompt, c.StopIDs, c.Body = slices.Clone(r.Prompt), slices.Clone(r.StopIDs), slices.Clone(r.Body)
	c.Header, c.raw = r.Header.Clone(), nil
	c.sent = nil
	return c
}

// stops reports whether id ends the reply.
func (r *Request) stops(id rollout.TokenID) bool {
	return id == r.eos && !r.IgnoreEOS || slices.Contains(r.StopIDs, id)
}

// key returns a hash of the prompt and the seed.
func (r *Request) key() uint64 {
	l := model{h: uint64(r.Seed)}
	for _, id := range r.Prompt {
		l.see(id)
	}
	return scramble(l.h)
}
