package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"focus/internal/blame"
	"focus/policy"
	"focus/policy/internal/dialect"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

const (
	// probeTimeout is the time limit of each step of the probe.
	probeTimeout = time.Minute
	// maxProbes is how often a server that changes is probed. An address with several servers behind it always seems to.
	maxProbes = 3
)

// probe finds out what one server is and what it can do. Later steps use what earlier ones found.
type probe struct {
	probeResult
	cfg    *Config
	model  *localModel
	served *servedModel
	sender *sender
	fleet  *fleet
	r      *replica

	prompt       rollout.Tokens
	first        rollout.TokenID // of the greedy reply to prompt
	sampledBy    string          // the label of that reply
	labelAtStart update.Label    // before any reply
}

// run gives the replica what all steps have found. It begins again if the label changes or a connection
// breaks: the logprobs of some weights could get the label of others, and a route could count as missing.
func (b *probe) run(ctx context.Context) error {
	for range maxProbes {
		breaks := b.r.conn.Breaks()
		if err := b.steps(ctx); err != nil {
			return err
		}
		// A router can name another worker's weights each time, so its label shows no change.
		labelChanged := b.NamesWeights && !b.Router && b.labelAtStart != b.label
		if b.r.conn.Breaks() == breaks && !labelChanged {
			break
		}
	}
	b.r.probeResult.Store(&b.probeResult)
	return nil
}

func (b *probe) steps(ctx context.Context) error {
	b.probeResult = probeResult{}
	for _, step := range []func(context.Context) error{
		b.identify, b.awake, b.firstLabel, b.window, b.tokenizer, b.routeWithMasks, b.stops, b.measureMode, b.seeds, b.scores, b.otherRanks, b.routes,
	} {
		if err := b.step(ctx, step); err != nil {
			return err
		}
	}
	return ctx.Err() // the routes that were not asked would count as missing
}

func (b *probe) step(ctx context.Context, ask func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	err := ask(limited)
	if err != nil && ctx.Err() == nil && limited.Err() != nil {
		return blame.Mark(blame.Gone, fmt.Errorf("no answer within %s; is the server asleep, paused or still loading?", probeTimeout))
	}
	return explain(err)
}

func (b *probe) identify(ctx context.Context) error {
	if err := b.checkAdapter(ctx); err != nil {
		return err
	}
	model := cmp.Or(b.served.namedAdapter(), b.cfg.Model)
	want := dialect.Wanted{Dialect: dialect.Named(b.cfg.Dialect), Model: model, Usual: b.served.common.Load().Model}
	err := b.sender.retryBriefly(ctx, func() (err error) {
		b.id, err = dialect.Identify(ctx, b.r.conn, want)
		return err
	})
	if err != nil {
		return err
	}
	b.Engine = b.id.Dialect.Engine
	b.Router = b.id.Router
	b.Server = b.id.Version
	b.Model = b.id.Model
	b.Loaded.Root = b.id.Root
	b.CacheTokens = b.id.Cache
	b.NoPrefixCache = b.id.NoPrefixCache
	b.Offloads = b.id.Offloads
	b.ExternalCache = b.id.ExternalCache
	if b.id.NoTokenizer {
		b.served.refusesStops.Store(true)
	}
	if b.id.Adapter != "" {
		b.Adapter = b.Model
	}
	if check := b.id.Dialect.CheckSetup; check != nil {
		return check(ctx, b.r.conn)
	}
	return nil
}

// checkAdapter returns an error if a trainer has named an adapter, and r does not list it.
func (b *probe) checkAdapter(ctx context.Context) error {
	name := b.served.namedAdapter()
	if name == "" {
		return nil
	}
	return b.sender.retryBriefly(ctx, func() error { return dialect.CheckAdapter(ctx, b.r.conn, name) })
}

// awake refuses a vLLM that sleeps, before any step of the probe samples from it.
func (b *probe) awake(ctx context.Context) error {
	if b.Engine != "vLLM" || b.Router || dialect.VLLMSleep(ctx, b.r.conn) != dialect.Asleep {
		return nil
	}
	return blame.Mark(blame.Gone, errors.New("is asleep; wake it with POST /wake_up, or give it weights with focus weights, which a sleep of level 2 needs"))
}

func (b *probe) firstLabel(ctx context.Context) error {
	if ask := b.id.Dialect.Weights; ask != nil {
		text, _ := ask(ctx, b.r.conn) // weightsRoute reports a route that fails
		b.labelAtStart = update.ParseLabel(text)
	}
	return nil
}

func (b *probe) window(context.Context) error {
	own, theirs := b.cfg.Window, b.id.Window
	b.Window = cmp.Or(own, theirs, b.cfg.MaxWindow)
	switch {
	case b.Window < 1:
		return fmt.Errorf("does not report the window of %q (max_model_len); set window, or correct url if it is not a %s server", b.Model, b.Engine)
	case theirs > 0 && own > theirs:
		return fmt.Errorf("window is %d, but the server allows only %d ids for %q; set window to at most that", own, theirs, b.Model)
	}
	b.Window = min(b.Window, cmp.Or(b.cfg.MaxWindow, b.Window))
	return nil
}

// tokenizerText has the kinds of text that tokenizers treat differently:
// letters, numbers, white space, case, accents and another script.
const tokenizerText = "Hello, wörld!  It's 2026-11-30;\n\tx += 1234567 世界 CamelCase don't"

// tokenizer compares the server's tokenizer with ours, if the server has a route for it. With the
// tokenizer of another model, every prompt would be meaningless.
func (b *probe) tokenizer(ctx context.Context) error {
	var same bool
	b.TokenizerChecked = b.has(ctx, func() (err error) {
		same, err = b.id.Dialect.Agrees(ctx, b.r.conn, b.Model, tokenizerText, b.model.chat().Encode(tokenizerText))
		return err
	})
	if b.TokenizerChecked && !same {
		return fmt.Errorf("its tokenizer gives other ids for a test text than the one in %s; set tokenizer to the served model", b.model.tokenizer)
	}
	return nil
}

// routes tries what only some servers have. A router would report the load of any one of its workers.
func (b *probe) routes(ctx context.Context) error {
	d, c := b.id.Dialect, b.r.conn
	b.Load = !b.Router && b.has(ctx, func() error {
		reported, err := d.Load(ctx, c)
		if !b.Offloads && dialect.Sum(reported).Offloads {
			// Only its counters show a connector from --kv-transfer-config, and they do not say which it is.
			b.Offloads = true
			b.ExternalCache = true
		}
		b.fleet.resetLoads(b.r, b.loadOfEach(reported))
		return err
	})
	if !b.Router {
		b.started, _ = dialect.Started(ctx, c) // many servers do not tell it
	}
	admin := c.WithKey(os.Getenv(b.cfg.AdminKeyEnv))
	for _, path := range d.AbortPaths {
		if b.Abort == "" && b.has(ctx, func() error { return admin.Call(ctx, path, d.AbortBody(b.sender.nonce+"-probe"), nil) }) {
			b.Abort = path
		}
	}
	return b.weightsRoute(ctx)
}

// weightsRoute fails if the route is broken and replies do not name their weights. An update would
// go unnoticed then, and rows would have the older version.
func (b *probe) weightsRoute(ctx context.Context) (err error) {
	if ask := b.id.Dialect.Weights; ask != nil {
		b.NamesWeights, err = b.tryRoute(ctx, func() (err error) {
			b.Weights, err = ask(ctx, b.r.conn)
			return err
		})
	}
	if err != nil && !b.Spans {
		return fmt.Errorf("ask for the name of its weights: %w", explain(err))
	}
	if !b.NamesWeights {
		b.Weights = b.sampledBy
	}
	b.label = update.ParseLabel(b.Weights)
	b.Weights = b.label.Name
	return nil
}

// has reports whether an optional route works.
func (b *probe) has(ctx context.Context, try func() error) bool {
	works, _ := b.tryRoute(ctx, try) // the job can do without it
	return works
}

// tryRoute returns an error if no answer has shown whether the server has a route.
func (b *probe) tryRoute(ctx context.Context, try func() error) (works bool, err error) {
	err = b.sender.retryBriefly(ctx, func() error {
		err := try()
		works = err == nil
		e, ok := errors.AsType[*policy.Error](err)
		if !ok || e.Kind == policy.KindRefused || e.Kind == policy.KindBadReply || e.Status == http.StatusNotImplemented {
			return nil
		}
		return err
	})
	return works, err
}
