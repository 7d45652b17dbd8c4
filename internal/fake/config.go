package fake

import (
	"errors"
	"fmt"
	"time"

	"focus/rollout"
)

// Overflow says what the server does if prompt and cap exceed the window.
type Overflow string

const (
	// Clamp reduces the cap to the free room without an error, as vLLM 0.32
	// does.
	Clamp Overflow = "clamp"
	// Refuse answers 400, as older releases do.
	Refuse Overflow = "refuse"
)

// Config configures a server. The zero Config is a server without delays and
// faults.
type Config struct {
	// Model is the name of the model; empty means "fake". A request for another
	// model gets a 404.
	Model string
	// Window is the most ids of prompt and reply together; 0 means 32768.
	Window int
	// Overflow; empty means [Clamp].
	Overflow Overflow
	// Vocab is the number of ids; 0 means 32000.
	Vocab int
	// EOS is the id that ends a reply; 0 means 2.
	EOS rollout.TokenID
	// Seed changes all replies of the fake model.
	Seed uint64
	// Encode is the tokenizer of /tokenize; nil means one id per byte. Set it if
	// the client compares tokenizers.
	Encode func(text string) []rollout.TokenID
	// Script writes the replies; nil means [Chain] with 32 ids on average.
	Script Script
	// Latency of a completion; zero answers at once.
	Latency Latency
	// Rules are the faults. The first rule that matches a request applies.
	Rules []Rule
	// MaxActive is the most completions in flight. Further ones get a 503. 0
	// means no limit.
	MaxActive int64
	// Slots is how many completions run at once, streams apart. Others wait, and
	// /metrics reports both. 0 means no limit, and without a cache no /metrics.
	Slots int
	// Interruptible lets the abort routes end a completion with its ids so far.
	// Otherwise they only count.
	Interruptible bool
	// Cache is the size of the KV cache in ids; 0 means none. With a cache, completions run in
	// batches and are preempted as in vLLM, streams apart. A step then takes Latency.PerToken, and
	// Latency.PerPromptToken for each prompt id that it computes. /metrics tells the size and the hits.
	Cache int
	// Record is the number of requests that are kept for [Server.Recorded].
	Record int
	// Chunk is the number of ids in each chunk of a stream; 0 means 1.
	Chunk int
	// Generate adds the route /inference/v1/generate, without streams. With "ids" it replies as
	// vLLM 0.32 does. With "names" its logprobs have the older form, which verifiers reads.
	Generate string
	// SGLang makes the server answer /generate and name itself as SGLang does, without streams.
	SGLang bool
	// Experts is like --enable-return-routed-experts.
	Experts Experts
	// Masks is like vLLM's --return-sampling-mask, with which a request needs a temperature and top-k.
	// The masks come with Generate. SGLang needs no flag for them.
	Masks bool
	// TopLogprobs makes the server list alternatives for sampled ids. Without it, each id is its only alternative.
	TopLogprobs bool
	// Pictures makes the model take pictures, on the routes of Generate and SGLang.
	Pictures Pictures
	// Speed above 0 gives the server the cache and the costs of an H100 that runs so many times as fast, in place of
	// Latency.PerToken and Latency.PerPromptToken.
	Speed float64

	// Only [Main] sets these.
	replicas int
	fleet    *fleet
}

// Latency is the time before a reply. It ends early if the client disconnects.
type Latency struct {
	// Fixed is the same for every request.
	Fixed time.Duration
	// PerToken is added for each sampled id.
	PerToken time.Duration
	// PerPromptToken is added for each id of the prompt.
	PerPromptToken time.Duration
	// Jitter is the most time that is added at random. The same prompt and seed
	// get the same time.
	Jitter time.Duration
}

// of returns the latency of a reply with n ids.
func (l Latency) of(r *Request, n int) time.Duration {
	d := l.Fixed + time.Duration(n)*l.PerToken + time.Duration(len(r.Prompt))*l.PerPromptToken
	if l.Jitter > 0 {
		d += time.Duration(r.key() % uint64(l.Jitter))
	}
	return d
}

// Validate reports all invalid fields.
func (c Config) Validate() error {
	c = c.withDefaults()
	var errs []error
	require := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("fake server: "+format, args...))
		}
	}
	require(c.Window > 1, "window is %d; it must be at least 2", c.Window)
	require(c.Overflow == Clamp || c.Overflow == Refuse, "overflow is %q; it must be %q or %q", c.Overflow, Clamp, Refuse)
	require(c.Vocab > 1, "vocab is %d; it must be at least 2", c.Vocab)
	require(c.EOS >= 0 && int(c.EOS) < c.Vocab, "eos is %d; it must be in [0, %d)", c.EOS, c.Vocab)
	require(c.MaxActive >= 0, "max active is %d; it must not be negative", c.MaxActive)
	require(c.Slots >= 0 && c.Cache >= 0, "slots is %d and cache is %d; they must not be negative", c.Slots, c.Cache)
	require(c.Generate == "" || c.Generate == generateIDs || c.Generate == generateNames, "generate is %q; it must be %q or %q", c.Generate, generateIDs, generateNames)
	require(c.Experts.valid(), "experts is %+v; it needs 1 to 256 layers, 1 to 32 experts for a token, and at least as many but under 32768 in all", c.Experts)
	require(c.Speed >= 0, "speed is %g; it must not be negative", c.Speed)
	l := c.Latency
	require(min(l.Fixed, l.PerToken, l.PerPromptToken, l.Jitter) >= 0, "latency %+v must not be negative", l)
	for i, r := range c.Rules {
		if err := r.Validate(); err != nil {
			errs = append(errs, fmt.Errorf("fake server: rule %d: %w", i, err))
		}
	}
	return errors.Join(errs...)
}

func (c Config) withDefaults() Config {
	if c.Model == "" {
		c.Model = "fake"
	}
	if c.Window == 0 {
		c.Window = 32768
	}
	if c.Overflow == "" {
		c.Overflow = Clamp
	}
	if c.Vocab == 0 {
		c.Vocab = 32000
	}
	if c.EOS == 0 {
		c.EOS = 2
	}
	if c.Script == nil {
		c.Script = Chain(32)
	}
	if c.Encode == nil {
		c.Encode = bytesOf
	}
	if c.Chunk == 0 {
		c.Chunk = 1
	}
	return c
}

// bytesOf returns one id for each byte.
func bytesOf(text string) []rollout.TokenID {
	ids := make([]rollout.TokenID, len(text))
	for i := range len(text) {
		ids[i] = rollout.TokenID(text[i])
	}
	return ids
}
