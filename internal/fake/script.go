package fake

import (
	"slices"

	"focus/rollout"
)

// Reply is the reply to one request.
type Reply struct {
	Tokens []rollout.TokenID
	// Logprobs has one entry for each id. If it is empty, the server computes
	// them so that a later score of the same ids gives the same numbers.
	Logprobs []float32
	// Finish is the finish reason. If it is empty, the server cuts the ids after
	// the first stop id or at the cap and sets the reason. Otherwise it does not
	// change the ids.
	Finish rollout.Finish
	// Cached is the number of prompt ids in the prefix cache. 0 leaves it out of
	// the reply.
	Cached int

	start   model
	printed *printed
	// texts has the text of ids as it is in a JSON string, or is nil.
	texts []string
}

// after returns the fake model after it has seen the prompt.
func (rep *Reply) after(prompt []rollout.TokenID) model {
	l := rep.start
	for _, id := range prompt {
		l.see(id)
	}
	return l
}

// Script writes the reply to r into out. It appends to the slices there, or
// replaces them. It must be safe for concurrent use, depend only on r, and not
// keep r or out.
type Script func(r *Request, out *Reply)

// Chain returns the replies of the fake model, with mean ids on average; see
// invariant 2.
func Chain(mean int) Script {
	return func(r *Request, out *Reply) {
		var noise uint64
		if r.Temperature > 0 {
			noise = uint64(r.Seed)<<1 | 1
		}
		l := out.after(r.Prompt)
		for range r.MaxTokens {
			id := l.next(noise, uint64(max(mean, 1)))
			out.Tokens = append(out.Tokens, id)
			out.Logprobs = append(out.Logprobs, l.logprob(id))
			if r.stops(id) {
				return
			}
			l.see(id)
		}
	}
}

// Steady always replies with the same n ids. The last is the end id. It is the
// fastest script, for benchmarks.
func Steady(n int) Script {
	return func(r *Request, out *Reply) {
		for i := range n - 1 {
			id := rollout.TokenID(100 + i%1000)
			if id == r.eos {
				id--
			}
			out.Tokens = append(out.Tokens, id)
			out.Logprobs = append(out.Logprobs, -0.5)
		}
		out.Tokens = append(out.Tokens, r.eos)
		out.Logprobs = append(out.Logprobs, -0.25)
	}
}

// Say replies with the ids that f returns for a prompt.
func Say(f func(prompt []rollout.TokenID) []rollout.TokenID) Script {
	return func(r *Request, out *Reply) { out.Tokens = append(out.Tokens, f(r.Prompt)...) }
}

// settle cuts a reply as a server would, and computes missing logprobs.
func (rep *Reply) settle(r *Request) {
	if rep.Finish == "" {
		rep.Finish = rollout.FinishLength
		if i := slices.IndexFunc(rep.Tokens, r.stops); i >= 0 && i < r.MaxTokens {
			rep.Finish = rollout.FinishStop
			rep.cut(i + 1)
		}
		rep.cut(r.MaxTokens)
	}
	if len(rep.Logprobs) > 0 {
		return
	}
	l := rep.after(r.Prompt)
	for _, id := range rep.Tokens {
		rep.Logprobs = append(rep.Logprobs, l.logprob(id))
		l.see(id)
	}
}

func (rep *Reply) cut(n int) {
	rep.Tokens = rep.Tokens[:min(n, len(rep.Tokens))]
	rep.Logprobs = rep.Logprobs[:min(n, len(rep.Logprobs))]
}
