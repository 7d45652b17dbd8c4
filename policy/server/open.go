package server

import (
	"context"
	"fmt"
	"os"

	"focus/internal/fault/backoff"
	"focus/internal/fault/notice"
	"focus/policy/render"
)

// Open loads the tokenizer and returns a policy; call [Policy.Probe] next. It asks the servers only
// if the configuration names no tokenizer.
func Open(ctx context.Context, cfg Config) (*Policy, error) {
	p, err := New(cfg, nil)
	if err != nil {
		return nil, err
	}
	if err := p.loadModel(ctx, cfg); err != nil {
		_ = p.Close() // Close cannot fail
		return nil, err
	}
	p.allowPictures()
	return p, nil
}

// loadModel reads the model's files. If the configuration names no tokenizer, it asks the servers for one.
func (p *Policy) loadModel(ctx context.Context, cfg Config) (err error) {
	if cfg.Folder == "" && cfg.Tokenizer == "" {
		p.model.tokenizer, p.model.folder, err = p.prober.servedTokenizer(ctx)
		if err != nil {
			return err
		}
	}
	return p.model.load(ctx, cfg)
}

// allowPictures lets the prompts of a vision-language model have images. It sends nothing.
func (p *Policy) allowPictures() {
	if p.model.findPictureMark() {
		p.ExpandPicturesWith(p.pictures.expand)
	}
}

// New is [Open] with a Chat that is already loaded; cfg.Tokenizer is only its name.
func New(cfg Config, chat *render.Chat) (*Policy, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	apiKey := os.Getenv(cfg.APIKeyEnv)
	if cfg.APIKeyEnv != "" && apiKey == "" {
		return nil, fmt.Errorf("api_key_env: the environment variable %s is not set", cfg.APIKeyEnv)
	}
	addresses, err := cfg.addresses()
	if err != nil {
		return nil, err
	}
	p := &Policy{Chat: chat, startWarnings: new(notice.Channel)}
	files := openFiles()
	maxOpen := openRequestLimit(cfg.Connections, files, p.startWarnings)
	transport := cfg.Transport
	if transport == nil {
		transport = newTransport(cfg, maxOpen, files)
	}
	p.network = network{transport: transport, apiKey: apiKey}
	p.makeParts(cfg, maxOpen)
	if chat != nil {
		p.allowPictures()
	}
	if err := p.SetURLs(addresses); err != nil {
		return nil, fmt.Errorf("urls_file: %w", err) // Validate has seen all other addresses
	}
	return p, nil
}

// makeParts makes the parts of a policy. Each part gets only parts that were made before it.
func (p *Policy) makeParts(cfg Config, maxOpen int) {
	warnings := cfg.Warnings.Or(cfg.Notice)
	p.stats = new(counters)
	p.background = newBackground()
	p.model = newLocalModel(&p.Chat, cfg.Tokenizer, cfg.Folder)
	p.served = newServedModel(cfg)
	p.fleet = newFleet(cfg, maxOpen, p.served, p.stats, warnings)

	// These parts talk to single replicas.
	aborter := newAborter(p.background, cfg.AdminKeyEnv)
	p.pauser = newPauser(p.fleet, p.served, aborter)
	sender := newSender(cfg, p.model, p.served, aborter, p.pauser)
	p.prober = &prober{cfg: cfg, model: p.model, served: p.served, sender: sender, fleet: p.fleet}
	observer := &observer{
		fleet: p.fleet, served: p.served, sender: sender, prober: p.prober, background: p.background, adminKeyEnv: cfg.AdminKeyEnv,
	}
	flusher := &pictureFlusher{fleet: p.fleet, background: p.background, adminKeyEnv: cfg.AdminKeyEnv}
	p.teacher = &teacher{fleet: p.fleet, sender: sender, observer: observer, warnings: warnings}

	// These parts keep the fleet up to date.
	monitor := &monitor{
		fleet: p.fleet, served: p.served, sender: sender, pauser: p.pauser, prober: p.prober, observer: observer,
		teacher: p.teacher, background: p.background,
	}
	p.membership = &membership{
		cfg: cfg, network: p.network, fleet: p.fleet, prober: p.prober, monitor: monitor, teacher: p.teacher,
		background: p.background, startWarnings: p.startWarnings, warnings: warnings,
	}
	p.tracker = &updateTracker{
		fleet: p.fleet, served: p.served, observer: observer, prober: p.prober, flusher: flusher,
		background: p.background, warnings: warnings,
	}
	p.loader = &weightLoader{
		fleet: p.fleet, model: p.model, served: p.served, pauser: p.pauser, monitor: monitor, tracker: p.tracker,
		background: p.background, network: p.network, warnings: warnings,
		modelName: cfg.Model, adminKeyEnv: cfg.AdminKeyEnv, trustWeights: cfg.TrustWeights,
	}

	// These parts serve the requests of rollouts.
	checker := &replyChecker{model: p.model, served: p.served, sender: sender, pauser: p.pauser, stats: p.stats, trustSamples: cfg.TrustSamples}
	versioner := &versioner{fleet: p.fleet, served: p.served, observer: observer, sender: sender, pauser: p.pauser}
	attempter := &attempter{
		fleet: p.fleet, model: p.model, served: p.served, sender: sender, pauser: p.pauser, checker: checker, versioner: versioner,
		teacher: p.teacher, flusher: flusher, stats: p.stats,
		dialectName: cfg.Dialect, echoFirst: cfg.EchoFirst, echoEvery: cfg.EchoEvery,
	}
	retrier := &retrier{
		fleet: p.fleet, served: p.served, attempter: attempter, sender: sender, pauser: p.pauser, monitor: monitor, stats: p.stats,
		retries: cfg.Retries, backoff: backoff.Doubling{First: cfg.Backoff, Longest: cfg.BackoffMax},
	}
	p.generator = &generator{fleet: p.fleet, model: p.model, served: p.served, retrier: retrier, stats: p.stats}
	p.pictures = &pictureExpander{
		fleet: p.fleet, model: p.model, served: p.served, retrier: retrier, sender: sender, pauser: p.pauser, flusher: flusher,
		background: p.background, warnings: warnings, dialectName: cfg.Dialect,
	}
}
