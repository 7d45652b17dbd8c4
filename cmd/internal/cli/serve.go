package cli

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"focus/cmd/internal/cli/serve"
	"focus/cmd/internal/job/kinds"
	"focus/internal/client/hub"
	"focus/internal/host/release"
	"focus/policy"
	"focus/policy/tinylm"
	"focus/policy/tokenizer"
	"focus/rollout"
)

// drainTime is how long open requests may take after an interrupt.
const drainTime = 30 * time.Second

func serveCommand() *cobra.Command {
	var addr, model, name, mode string
	var seqs, queue int
	var allowWeights bool
	var perToken time.Duration
	var maxLogprobs int
	c := &cobra.Command{
		Use:   "serve",
		Short: "Serve the embedded model as a vLLM server does",
		Long: `Serve offers the embedded model over HTTP, as a vLLM server does: /v1/completions with token
ids, /v1/models, /health, /version, /tokenize, /detokenize and /metrics. On the loopback interface
it also takes new weights from focus weights, and has vLLM's /pause, /resume and /abort_requests.

It has no authentication. Other machines can only reach it if --addr names another host.`,
		Example: "  focus serve --addr 127.0.0.1:8000",
		Args:    exactly(0, "none"),
		RunE: func(c *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			folder := model
			if model != "" {
				var err error
				if folder, err = hub.Checkpoint(ctx, model, c.ErrOrStderr(), nil, kinds.RunsLocally(model)); err != nil {
					return refused(fmt.Errorf("--model: %w", err))
				}
			}
			local := tinylm.PolicyConfig{Model: folder, Logprobs: rollout.LogprobMode(mode)}
			local.FusedArithmetic = true
			p, err := tinylm.NewPolicy(local)
			if err != nil {
				return refused(err)
			}
			if model != "" { // an adapter may have the tokenizer of its base model
				if folder, err = hub.Tokenizer(ctx, folder, nil, nil); err != nil {
					return refused(errors.Join(err, p.Close()))
				}
			}
			tok, err := newTinyTokenizer(folder)
			if err != nil {
				return refused(errors.Join(err, p.Close()))
			}
			ln, err := serve.Listen(addr)
			if err != nil {
				return refused(errors.Join(err, p.Close()))
			}
			config := serveConfig(p, tok, name, seqs, queue)
			config.PerToken = perToken
			config.MaxAlternatives = maxLogprobs
			if at, ok := ln.Addr().(*net.TCPAddr); !allowWeights && (!ok || !at.IP.IsLoopback()) {
				config.LoadWeights = nil
			}
			host, _, _ := net.SplitHostPort(addr) // Listen has read it
			if config.Hosts = append(config.Hosts, host); allowWeights {
				config.Hosts = nil
			}
			if model != "" {
				config.Source, _ = filepath.Abs(folder) // without it, a client needs policy.tokenizer
			}
			h, err := serve.New(config, tinyBackend{p})
			if err != nil {
				return refused(errors.Join(err, ln.Close(), p.Close()))
			}
			c.PrintErrf("serving %s on http://%s (press Ctrl-C to stop)\n", name, ln.Addr())
			if err := errors.Join(serve.Serve(ctx, ln, h, drainTime), p.Close()); err != nil {
				return &exit{ExitBroke, err}
			}
			return nil
		},
	}
	c.Flags().StringVar(&addr, "addr", "127.0.0.1:8000", "`host:port` to listen on; port 0 chooses a free port")
	c.Flags().StringVar(&model, "model", "", "a `checkpoint` or LoRA adapter of Llama, Qwen3 or dense Granite, instead of the embedded model: its folder, or its name, such as Qwen/Qwen3-0.6B")
	c.Flags().StringVar(&name, "name", "tinylm", "the model `name` that clients use")
	c.Flags().StringVar(&mode, "logprobs-mode", "raw", "logprobs before (raw) or after (processed) temperature and truncation, as in vLLM")
	c.Flags().IntVar(&maxLogprobs, "max-logprobs", 20, "the most top logprobs that a request may ask for with each sampled token, as in vLLM")
	c.Flags().IntVar(&seqs, "max-seqs", 0, "sequences that run at the same time (default 64)")
	c.Flags().IntVar(&queue, "max-queue", 0, "sequences that can wait; more are refused (default 1024)")
	c.Flags().DurationVar(&perToken, "per-token", 0, "time that each sampled id takes at least, such as 20ms, so that a reply can span an update of the weights")
	c.Flags().BoolVar(&allowWeights, "allow-weights", false, "take new weights from anyone who reaches it, also under another address than a loopback one")
	return c
}

func serveConfig(p *tinylm.Policy, tok tinyTokenizer, name string, seqs, queue int) serve.Config {
	if seqs == 0 {
		seqs = 64
	}
	return serve.Config{
		Model: name, Window: p.Abilities().Window, Score: p.Score, Vocab: p.Engine().Model().Vocab, EOS: p.Engine().Model().EOS,
		Tokenizer: tok, MaxSeqs: seqs, MaxQueue: queue, Version: "focus-" + release.Version(), Log: slog.Default(),
		ScoreTop: p.Abilities().ScoreTop, Source: "<embedded>", Hosts: []string{"localhost"},
		// The server has its own name for the weights, which comes with a later request.
		LoadWeights: func(ctx context.Context, folder string) error {
			return p.LoadWeights(ctx, folder, rollout.PolicyVersion(rand.Text()))
		},
	}
}

// tinyBackend lets the server sample from tinylm and score with it.
type tinyBackend struct{ *tinylm.Policy }

// Generate samples one sequence. The stop ids of the request already include those of
// the model.
func (b tinyBackend) Generate(ctx context.Context, r serve.Request) (serve.Reply, error) {
	var tokens []serve.Token
	onToken := func(id rollout.TokenID, logprob float32, topIDs []rollout.TokenID, topLogprobs []float32) {
		t := serve.Token{ID: id, Logprob: logprob}
		for i, other := range topIDs {
			t.Top = append(t.Top, serve.Alternative{ID: other, Logprob: topLogprobs[i]})
		}
		tokens = append(tokens, t)
		r.OnToken(t)
	}
	r.Sampling.TopLogprobs = r.Alternatives
	c, err := b.Stream(ctx, policy.Prompt{Tokens: rollout.NewTokens(r.Prompt...)}, r.Sampling, onToken)
	if err != nil {
		return serve.Reply{}, err
	}
	return serve.Reply{Tokens: tokens, Finish: c.Finish, Cached: c.CachedTokens}, nil
}

// tinyTokenizer lets the server read and write text.
type tinyTokenizer struct {
	*tokenizer.Tokenizer
	special map[rollout.TokenID]bool
}

func newTinyTokenizer(folder string) (tinyTokenizer, error) {
	t, err := loadTokenizer(folder)
	if err != nil {
		return tinyTokenizer{}, err
	}
	out := tinyTokenizer{t, map[rollout.TokenID]bool{}}
	for _, a := range t.Added() {
		out.special[a.ID] = a.Special
	}
	return out, nil
}

func (t tinyTokenizer) Encode(text string) ([]rollout.TokenID, error) {
	return t.Tokenizer.Encode(nil, text), nil
}

func (t tinyTokenizer) Special(id rollout.TokenID) bool { return t.special[id] }

// Piece returns the text of one id.
func (t tinyTokenizer) Piece(id rollout.TokenID) string { return string(t.Bytes(id)) }
