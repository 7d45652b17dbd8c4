package rollout

import "time"

// SamplingParams says how a reply is sampled. Every field is sent with each
// request, so a server's own defaults never apply.
type SamplingParams struct {
	// Temperature from 0 to 2. With 0 the model always takes the most likely token.
	// Default 1.
	Temperature float64 `yaml:"temperature"`
	// TopP samples only from the most likely tokens whose probabilities add up to this
	// number. Default 1: all tokens.
	TopP float64 `yaml:"top_p"`
	// TopK samples only from this many of the most likely tokens. Default 0: all tokens.
	TopK int `yaml:"top_k"`
	// MinP leaves out tokens that are less likely than this number times the probability
	// of the most likely token. Default 0: all tokens.
	MinP float64 `yaml:"min_p"`
	// MaxTokens is the most ids that this request may sample; at least 1.
	MaxTokens int
	// OpenEnded says that nobody has chosen a limit for one reply. MaxTokens is then only the room that the context or a
	// budget has, and most replies are far shorter. A policy must not reserve time or memory for all of it.
	OpenEnded bool `json:",omitempty"`
	// Seed belongs to this request alone; see [DeriveSeed].
	Seed int64
	// StopIDs end the reply. The id that matched is part of the reply.
	StopIDs []TokenID
	// StopStrings let the policy end the reply as soon as its text has one of them. The reply then has at least
	// the id that completes the string. A policy may ignore them, so the caller looks for them too.
	StopStrings []string `json:",omitempty"`
	// MaxRepeated lets the policy end the reply once this many ids in a row repeat one pattern at least four times.
	// A policy may sample more or ignore it, so the caller cuts the reply. 0 is no limit.
	MaxRepeated int `json:",omitempty"`
	// Arrays names the arrays that the reply must have.
	Arrays []string `json:",omitempty"`
	// ArraysFrom is the first position that needs a row in arrays of the prompt; see [Held].
	ArraysFrom int `json:",omitempty"`
	// TopLogprobs asks for the arrays [ArrayTopIDs] and [ArrayTopLogprobs], with so many ids for each sampled id. It
	// needs a temperature above 0. 0 asks for none.
	TopLogprobs int `json:",omitempty"`
}

// AssumedWindow is the room of an open-ended reply, in ids, if the policy does not know its context length.
const AssumedWindow = 1 << 17

// DefaultSampling is temperature 1 without truncation. With these parameters the
// logprobs of every server mean the same.
func DefaultSampling() SamplingParams {
	return SamplingParams{Temperature: 1, TopP: 1}
}

// SetDefaults makes a key that is absent from a configuration the default.
func (p *SamplingParams) SetDefaults() { *p = DefaultSampling() }

// Truncates reports whether top-p, top-k or min-p remove tokens from the
// distribution. Processed logprobs are then renormalised, and differ from a
// trainer's full softmax.
func (p SamplingParams) Truncates() bool {
	return p.TopP < 1 || p.TopK > 0 || p.MinP > 0
}

// Finish says why a generation ended.
type Finish string

const (
	// FinishStop: a stop id was sampled, and is the last id. If Matched is -1, a stop string ended the reply.
	FinishStop Finish = "stop"
	// FinishLength: the reply reached MaxTokens, MaxRepeated or the end of the model's window. A segment that ends at one of its
	// texts has it too, because its reply goes on.
	FinishLength Finish = "length"
	// FinishAbort: the server stopped early; the ids so far are valid.
	FinishAbort Finish = "abort"
)

// LogprobMode says which distribution a server's logprobs come from.
type LogprobMode string

const (
	// LogprobsRaw: the log-softmax of the model's logits, before temperature and
	// truncation.
	LogprobsRaw LogprobMode = "raw"
	// LogprobsProcessed: the distribution that was sampled from, after
	// temperature and truncation.
	LogprobsProcessed LogprobMode = "processed"
	// LogprobsTempered: after temperature, but before truncation. SGLang gives these.
	LogprobsTempered LogprobMode = "tempered"
)

// VersionSpan says which weights produced the sampled ids [Start, End).
type VersionSpan struct {
	Version    PolicyVersion
	Start, End int
}

// Completion is the answer to one generate request.
type Completion struct {
	// Tokens are the sampled ids, terminator included.
	Tokens []TokenID
	// Logprobs has one entry per id; nil means that nobody computed them.
	Logprobs    []float32
	LogprobMode LogprobMode
	Finish      Finish
	// Matched is the stop id that ended the reply; -1 when there was none.
	Matched TokenID
	// Versions covers [0, len(Tokens)) in order.
	Versions []VersionSpan
	// Exact is false when the ids may differ from those that the policy sampled,
	// for example because a server tokenised the text again.
	Exact bool
	// CachedTokens is how many ids of the prompt were in the server's cache; -1
	// when unknown.
	CachedTokens int
	Server       string
	Latency      time.Duration
	// Started is when the request began. It is zero unless the run has a log of replies,
	// which keeps the times of the first answer.
	Started time.Time
	// Arrays has what [SamplingParams].Arrays and TopLogprobs asked for.
	Arrays Arrays
}
