package fake

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"strconv"
	"strings"

	"focus/internal/client/hub"
	"focus/policy/tokenizer"
)

// Main is the server as a program. It prints the URL of each replica in a line, runs
// until ctx ends, and returns an exit code. GET /stats returns its [Stats]. With --gpu,
// GET /batch returns the simulated time of all replicas so far, and a bound that no client can beat.
func Main(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	c, addr, err := parseArgs(ctx, args, stdout, stderr)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if err != nil {
		fmt.Fprintln(stderr, err)
		return 2
	}
	all, err := startFleet(c, addr)
	if err != nil {
		fmt.Fprintln(stderr, err)
		return 2
	}
	for _, srv := range all.replicas {
		fmt.Fprintln(stdout, srv.URL)
	}
	<-ctx.Done()
	if err := all.close(); err != nil {
		fmt.Fprintln(stderr, err)
		return 1
	}
	return 0
}

// parseArgs reads the flags, which set the fields of Config.
func parseArgs(ctx context.Context, args []string, stdout, stderr io.Writer) (c Config, addr string, err error) {
	fs := flag.NewFlagSet("fake-server", flag.ContinueOnError)
	fs.SetOutput(io.Discard) // Main prints the error
	fs.StringVar(&addr, "addr", "127.0.0.1:0", "TCP address to listen on")
	fs.StringVar(&c.Model, "model", "fake", "model name")
	fs.IntVar(&c.Window, "window", 32768, "most ids of prompt and reply together")
	overflow := fs.String("overflow", string(Clamp), "what to do if the prompt and max_tokens exceed the window: clamp or refuse")
	fs.IntVar(&c.Vocab, "vocab", 32000, "number of ids")
	eos := fs.Int("eos", 2, "id that ends a reply")
	fs.Uint64Var(&c.Seed, "seed", 0, "another seed changes all replies")
	model := fs.String("tokenizer", "", "model (a folder or a name such as Qwen/Qwen3-0.6B) whose tokenizer answers /tokenize; it sets vocab, and eos to its <|im_end|>; with <|image_pad|> and --generate or --sglang, the server takes pictures")
	reply := fs.String("reply", "chain:32", "length of replies in ids: chain:MEAN (random), tail:MEDIAN (a few are very long), lognormal:MEDIAN,BETWEEN,WITHIN (with these deviations of the logarithm between and within tasks), varied:MEAN (text and logprobs of real size, for benchmarks) or steady:N (always the same)")
	fs.DurationVar(&c.Latency.Fixed, "fixed", 0, "latency of every reply")
	fs.DurationVar(&c.Latency.PerToken, "per-token", 0, "latency per sampled id")
	fs.DurationVar(&c.Latency.PerPromptToken, "per-prompt-token", 0, "latency per prompt id")
	fs.DurationVar(&c.Latency.Jitter, "jitter", 0, "most random latency that is added")
	fs.Int64Var(&c.MaxActive, "max-active", 0, "most completions in flight; 0 means no limit")
	fs.IntVar(&c.Slots, "slots", 0, "completions that run at once, while others wait; 0 means no limit")
	fs.BoolVar(&c.Interruptible, "interruptible", false, "let the abort routes end a reply with its ids so far")
	fs.IntVar(&c.Cache, "cache", 0, "size of the KV cache in ids, with which completions run in batches; 0 means none, or 350,000 with --gpu")
	fs.Float64Var(&c.Speed, "gpu", 0, "take the time of vLLM with an 8B model on an H100, divided by this `speed`; GET /batch then gives the time of all prompts over 200 ids, and its bound")
	fs.IntVar(&c.replicas, "replicas", 1, "number of servers; each prints its URL")
	fs.StringVar(&c.Generate, "generate", "", "also answer /inference/v1/generate: ids (as vLLM 0.32) or names (as older releases)")
	fs.BoolVar(&c.SGLang, "sglang", false, "answer /generate, and be taken for SGLang")
	fs.BoolVar(&c.TopLogprobs, "top-logprobs", false, "list alternatives for sampled ids")
	fs.BoolVar(&c.Masks, "masks", false, "return sampling masks as vLLM does; it needs --generate")
	fs.Func("experts", "return routed experts: `LAYERS,PER_TOKEN,COUNT`", func(text string) error {
		_, err := fmt.Sscanf(text, "%d,%d,%d", &c.Experts.Layers, &c.Experts.PerToken, &c.Experts.Count)
		return err
	})
	fs.Func("fault", "rule such as http_503,every=10 (can be repeated)", func(text string) error {
		r, err := ParseRule(text)
		c.Rules = append(c.Rules, r)
		return err
	})
	if err := fs.Parse(args); errors.Is(err, flag.ErrHelp) {
		return c, addr, cmp.Or(writeUsage(stdout, fs), err)
	} else if err != nil {
		return c, addr, fmt.Errorf("fake server: %w", err)
	}
	if fs.NArg() > 0 {
		return c, addr, fmt.Errorf("fake server: unexpected argument %q", fs.Arg(0))
	}
	if c.replicas < 1 || c.replicas > 1024 || !(c.Speed == 0 || c.Speed >= 0.001 && c.Speed <= 1e6) {
		return c, addr, fmt.Errorf("fake server: replicas is %d and gpu is %g; they must be in [1, 1024] and [0.001, 1000000]", c.replicas, c.Speed)
	}
	if c.Speed > 0 && (c.Latency.PerToken != 0 || c.Latency.PerPromptToken != 0) {
		return c, addr, errors.New("fake server: --gpu has its own costs; leave out --per-token and --per-prompt-token")
	}
	c.Overflow = Overflow(*overflow)
	var tok *tokenizer.Tokenizer
	if *model != "" {
		folder, err := hub.Tokenizer(ctx, *model, stderr, nil)
		if err != nil {
			return c, addr, fmt.Errorf("fake server: tokenizer: %w", err)
		}
		tok, err = tokenizer.Load(folder)
		if err != nil {
			return c, addr, fmt.Errorf("fake server: tokenizer: %w", err)
		}
		c.Encode, c.Vocab = func(text string) []int32 { return tok.Encode(nil, text) }, tok.VocabSize()
		if id, ok := tok.ID("<|im_end|>"); ok {
			*eos = int(id)
		}
		if id, ok := tok.ID("<|image_pad|>"); ok {
			c.Pictures.Pad = id
		}
	}
	if *eos < 1 || *eos >= c.Vocab {
		return c, addr, fmt.Errorf("fake server: eos is %d; it must be in [1, %d)", *eos, c.Vocab)
	}
	c.EOS = int32(*eos)
	kind, count, _ := strings.Cut(*reply, ":")
	n, err := strconv.Atoi(count)
	switch {
	case kind == "lognormal":
		if c.Script, err = logNormal(count, c); err != nil {
			return c, addr, err
		}
	case err != nil || n < 1:
		return c, addr, fmt.Errorf("fake server: reply %q: want chain:MEAN, tail:MEDIAN, lognormal:MEDIAN,BETWEEN,WITHIN, varied:MEAN or steady:N", *reply)
	case kind == "chain":
		c.Script = Chain(n)
	case kind == "tail":
		c.Script = longTail(n)
	case kind == "varied":
		c.Script = varied(n, c, tok)
	case kind == "steady":
		c.Script = Steady(n)
	default:
		return c, addr, fmt.Errorf("fake server: reply %q: want chain:MEAN, tail:MEDIAN, lognormal:MEDIAN,BETWEEN,WITHIN, varied:MEAN or steady:N", *reply)
	}
	return c, addr, c.Validate()
}
