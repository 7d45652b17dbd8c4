package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"focus/internal/fault/blame"
	"focus/policy"
	"focus/policy/internal/dialect"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

const (
	// probeTimeout is the time limit of each step of the probe.
	probeTimeout = time.Minute
	// maxProbes limits how often a probe begins again because its server has changed. An address with several servers
	// behind it always seems to change.
	maxProbes = 3
)

// probe is one examination of one server, which finds out what the server is and what it can do. Later steps use what
// earlier ones have found.
type probe struct {
	probeResult
	cfg    *Config
	model  *localModel
	served *servedModel
	sender *sender
	fleet  *fleet
	r      *replica

	// prompt is the short prompt of the probe, and first is the first id of the greedy reply to it.
	prompt rollout.Tokens
	first  rollout.TokenID
	// sampledBy is the label of the weights that sampled that reply, if the reply names them.
	sampledBy string
	// labelAtStart is the label that the server showed before any reply.
	labelAtStart update.Label
}

// run makes all steps of the probe, and stores the result with the replica. It begins again if the server's label
// changes or a connection breaks meanwhile. Otherwise the logprobs of some weights could get the label of others, or a
// route could count as missing.
func (p *probe) run(ctx context.Context) error {
	for range maxProbes {
		breaks := p.r.conn.Breaks()
		if err := p.runSteps(ctx); err != nil {
			return err
		}
		// A router can name another worker's weights each time, so its label shows no change.
		labelChanged := p.NamesWeights && !p.Router && p.labelAtStart != p.label
		if p.r.conn.Breaks() == breaks && !labelChanged {
			break
		}
	}
	p.r.probeResult.Store(&p.probeResult)
	return nil
}

func (p *probe) runSteps(ctx context.Context) error {
	p.probeResult = probeResult{}
	for _, step := range []func(context.Context) error{
		p.identify, p.checkAwake, p.readFirstLabel, p.chooseWindow, p.checkTokenizer, p.chooseRouteAndMasks, p.checkStopIDs, p.measureMode, p.decideSeeds, p.scoreFixedText, p.checkOtherRanks, p.findRoutes,
	} {
		if err := p.step(ctx, step); err != nil {
			return err
		}
	}
	return ctx.Err() // after a cancellation, the routes that were not tried would count as missing
}

// step runs one step of the probe under its time limit, and turns its error into a statement about the server.
func (p *probe) step(ctx context.Context, ask func(context.Context) error) error {
	if p.hosted() {
		// A service can need minutes to load a checkpoint. A new request would wait at the end of its queue again.
		return describeFailure(ask(ctx))
	}
	limited, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	err := ask(limited)
	if err != nil && ctx.Err() == nil && limited.Err() != nil {
		return blame.Mark(blame.Gone, fmt.Errorf("no answer within %s; is the server asleep, paused or still loading?", probeTimeout))
	}
	return describeFailure(err)
}

// identify asks the server which engine it is and which model it has.
func (p *probe) identify(ctx context.Context) error {
	if err := p.checkAdapter(ctx); err != nil {
		return err
	}
	model := cmp.Or(p.served.namedAdapter(), p.cfg.Model)
	want := dialect.Wanted{Dialect: dialect.Named(p.cfg.Dialect), Model: model, Usual: p.served.common.Load().Model}
	err := p.sender.retryBriefly(ctx, func() (err error) {
		p.id, err = dialect.Identify(ctx, p.r.conn, want)
		return err
	})
	if err != nil {
		return err
	}
	p.Engine = p.id.Dialect.Engine
	p.Router = p.id.Router
	p.Server = p.id.Version
	p.Model = p.id.Model
	p.Loaded.Root = p.id.Root
	p.CacheTokens = p.id.Cache
	p.NoPrefixCache = p.id.NoPrefixCache
	p.Offloads = p.id.Offloads
	p.ExternalCache = p.id.ExternalCache
	if p.id.NoTokenizer {
		p.served.refusesStops.Store(true)
	}
	if p.id.Adapter != "" {
		p.Adapter = p.Model
	}
	if check := p.id.Dialect.CheckSetup; check != nil {
		return check(ctx, p.r.conn)
	}
	return nil
}

// checkAdapter returns an error if a trainer has named a LoRA adapter that the server does not list.
func (p *probe) checkAdapter(ctx context.Context) error {
	name := p.served.namedAdapter()
	if name == "" {
		return nil
	}
	return p.sender.retryBriefly(ctx, func() error { return dialect.CheckAdapter(ctx, p.r.conn, name) })
}

// checkAwake refuses a vLLM that sleeps, before any step of the probe samples from it.
func (p *probe) checkAwake(ctx context.Context) error {
	if p.Engine != "vLLM" || p.Router || dialect.VLLMSleep(ctx, p.r.conn) != dialect.Asleep {
		return nil
	}
	return blame.Mark(blame.Gone, errors.New("is asleep; wake it with POST /wake_up, or give it weights with focus weights, which a sleep of level 2 needs"))
}

// readFirstLabel notes the label of the server's weights before any reply, so that a change during the probe is noticed.
func (p *probe) readFirstLabel(ctx context.Context) error {
	if ask := p.id.Dialect.Weights; ask != nil {
		text, _ := ask(ctx, p.r.conn) // if this route fails, findWeightsRoute reports it later
		p.labelAtStart = update.ParseLabel(text)
	}
	return nil
}

// chooseWindow chooses the context length from the configuration and the server's own limit.
func (p *probe) chooseWindow(context.Context) error {
	own, theirs := p.cfg.Window, p.id.Window
	p.Window = cmp.Or(own, theirs, p.cfg.MaxWindow)
	switch {
	case p.Window < 1:
		return fmt.Errorf("does not report the window of %q (max_model_len); set window, or correct url if it is not a %s server", p.Model, p.Engine)
	case theirs > 0 && own > theirs:
		return fmt.Errorf("window is %d, but the server allows only %d ids for %q; set window to at most that", own, theirs, p.Model)
	}
	p.Window = min(p.Window, cmp.Or(p.cfg.MaxWindow, p.Window))
	return nil
}

// tokenizerText has the kinds of text that tokenizers treat differently:
// letters, numbers, white space, case, accents and another script.
const tokenizerText = "Hello, wörld!  It's 2026-11-30;\n\tx += 1234567 世界 CamelCase don't"

// checkTokenizer compares the server's tokenizer with ours, if the server has a route for it. With the
// tokenizer of another model, every prompt would be meaningless.
func (p *probe) checkTokenizer(ctx context.Context) error {
	if p.id.Dialect.Agrees == nil {
		return nil
	}
	var same bool
	p.TokenizerChecked = p.hasRoute(ctx, func() (err error) {
		same, err = p.id.Dialect.Agrees(ctx, p.r.conn, p.Model, tokenizerText, p.model.chat().Encode(tokenizerText))
		return err
	})
	if p.TokenizerChecked && !same {
		return fmt.Errorf("its tokenizer gives other ids for a test text than the one in %s; set tokenizer to the served model", p.model.tokenizer)
	}
	return nil
}

// findRoutes tries the routes that only some servers have: load, start time, aborts and the name of the weights. A router
// is not asked for its load, because it would report any one of its workers.
func (p *probe) findRoutes(ctx context.Context) error {
	d, c := p.id.Dialect, p.r.conn
	p.Load = !p.Router && d.Load != nil && p.hasRoute(ctx, func() error {
		reported, err := d.Load(ctx, c)
		if !p.Offloads && dialect.Sum(reported).Offloads {
			// Only the server's counters show a connector from --kv-transfer-config, and they do not say which
			// connector it is.
			p.Offloads = true
			p.ExternalCache = true
		}
		p.fleet.resetLoads(p.r, p.loadOfEach(reported))
		return err
	})
	if !p.Router {
		p.started, _ = dialect.Started(ctx, c) // many servers do not tell their start time
	}
	admin := c.WithKey(os.Getenv(p.cfg.AdminKeyEnv))
	for _, path := range d.AbortPaths {
		if p.Abort == "" && p.hasRoute(ctx, func() error { return admin.Call(ctx, path, d.AbortBody(p.sender.nonce+"-probe"), nil) }) {
			p.Abort = path
		}
	}
	return p.findWeightsRoute(ctx)
}

// findWeightsRoute finds out whether the server can be asked for the label of its weights, and reads that label. It fails
// if the route is broken and replies do not name their weights either. An update would then go unnoticed, and rows
// would get the older version.
func (p *probe) findWeightsRoute(ctx context.Context) (err error) {
	if ask := p.id.Dialect.Weights; ask != nil {
		p.NamesWeights, err = p.tryRoute(ctx, func() (err error) {
			p.Weights, err = ask(ctx, p.r.conn)
			return err
		})
	}
	if err != nil && !p.Spans {
		return fmt.Errorf("ask for the name of its weights: %w", describeFailure(err))
	}
	if !p.NamesWeights {
		p.Weights = p.sampledBy
	}
	p.label = update.ParseLabel(p.Weights)
	p.Weights = p.label.Name
	return nil
}

// hasRoute reports whether an optional route works.
func (p *probe) hasRoute(ctx context.Context, try func() error) bool {
	works, _ := p.tryRoute(ctx, try) // the job can do without an optional route
	return works
}

// tryRoute reports whether the server has an optional route. It returns an error if no answer has shown whether it
// does.
func (p *probe) tryRoute(ctx context.Context, try func() error) (works bool, err error) {
	err = p.sender.retryBriefly(ctx, func() error {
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
