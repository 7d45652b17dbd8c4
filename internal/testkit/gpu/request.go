package gpu

import "time"

// Request is a prompt with its reply.
type Request struct {
	// Ended is called when the whole reply is sampled, or at a flush.
	Ended func()
	// Done is closed then, if the request is from [Engine.Submit].
	Done chan struct{}
	// Scores says that it asks for the logprobs of its prompt, for which vLLM does not read its cache.
	Scores bool

	ids     []int32
	hashes  []uint64
	arrived time.Time
	// length counts the prompt and the ids sampled so far, and computed counts the ids among them that are in the
	// cache.
	prompt, length, total, computed int
	// accepted is the fraction of a drafted id that is left from earlier steps.
	accepted float64
	// cached is -1 until the request starts.
	cached   int
	blocks   []*block
	reserved int
}

// NewRequest returns a request with these lengths. It needs a hash for each full block of prompt and reply,
// which stands for that block and all before it.
func NewRequest(hashes []uint64, prompt, reply int) *Request {
	return &Request{hashes: hashes, prompt: prompt, length: prompt, total: prompt + reply, cached: -1}
}

// Result returns how many ids of the prompt were cached, and how many were sampled so far.
func (r *Request) Result() (cached, sampled int) { return max(0, r.cached), r.length - r.prompt }
