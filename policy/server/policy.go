package server

import (
	"context"
	"slices"

	"focus/internal/fault/notice"
	"focus/policy"
	"focus/policy/render"
	"focus/rollout"
)

// Policy samples from the replicas of one model. It is safe for concurrent use.
type Policy struct {
	*render.Chat

	// The methods of a Policy forward to these parts. The package comment says what each part does.
	background *background
	network    network
	model      *localModel
	served     *servedModel
	fleet      *fleet
	pauser     *pauser
	prober     *prober
	teacher    *teacher
	membership *membership
	generator  *generator
	pictures   *pictureExpander
	tracker    *updateTracker
	loader     *weightLoader
	stats      *counters
	// startWarnings has the warnings that [Policy.Abilities] lists.
	startWarnings *notice.Channel
}

// Probe finds out what each server is and what it can do, and watches them from then on. The error
// is one line with an address, the problem and what to do. If one server works, Probe does not wait
// for those that are still starting. They join when they are ready.
func (p *Policy) Probe(ctx context.Context) error { return p.membership.probeAll(ctx) }

// Generate samples one reply. A long one, or one that a server ends early, takes several requests. While
// no server is up, it waits for as long as its job allows.
func (p *Policy) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	return p.generator.generate(ctx, prompt, sp)
}

// Score returns the logprob of each of ids, given prefix and the ids before it,
// with the present weights at temperature 1 and without truncation. The server
// computes the whole sequence again, without its prefix cache.
func (p *Policy) Score(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
	return p.generator.score(ctx, prefix, ids)
}

// SetURLs replaces the list of servers. A new one gets work when it has passed the probe. One that
// is no longer listed gets no new requests, and finishes those that it has.
func (p *Policy) SetURLs(addresses []string) error { return p.membership.setURLs(addresses) }

// Replicas returns the servers that are listed now.
func (p *Policy) Replicas() (list []Replica) { return p.fleet.describeReplicas() }

// Servers returns the state and the counts of each server, also for servers that have left the list.
func (p *Policy) Servers() (servers []policy.Server) { return p.fleet.servers() }

// Capabilities returns what the probe has found on one server with the newest weights. Window is the smallest window of
// the servers that passed the probe, and Score says that all of them can score. Before the probe, Capabilities returns
// what the configuration says.
func (p *Policy) Capabilities() Capabilities { return *p.served.common.Load() }

// Folder returns the folder from which [Open] has read the tokenizer and the chat template. It is
// empty for the embedded model.
func (p *Policy) Folder() string { return p.model.folder }

// Version names the newest weights.
func (p *Policy) Version() rollout.PolicyVersion { return p.served.version() }

// SetVersion names the new weights. Call it after the servers have loaded them. It first asks each
// server for its own name for them, so that one which missed the update gets no work.
func (p *Policy) SetVersion(v rollout.PolicyVersion) {
	p.pictures.dropEncodedPictures()
	p.tracker.setVersion(v)
}

// LoadWeights implements [policy.Backend.LoadWeights]. It is no error if some replicas miss the
// update, as long as they get no work: a training goes on with the others.
func (p *Policy) LoadWeights(ctx context.Context, folder string, version rollout.PolicyVersion) error {
	return p.loader.loadWeights(ctx, folder, version)
}

// UpdateWeights pauses every replica, loads a checkpoint, names it, resumes, and checks the result.
// It needs no probe. The error names each replica that does not have the new weights. report, which
// may be nil, gets a line about each other one.
func (p *Policy) UpdateWeights(ctx context.Context, folder string, version rollout.PolicyVersion, report func(string)) error {
	return p.loader.updateWeights(ctx, folder, version, report)
}

// train implements [policy.Backend.Train].
func (p *Policy) train(ctx context.Context, version rollout.PolicyVersion) error {
	err := p.tracker.train(ctx, version)
	// The training can go on even after an error, if it begins with an update. That update is compared with the
	// present weights.
	p.loader.observeFirstWeights(ctx)
	return err
}

// pauseForTrainer implements [policy.Backend.Pause].
func (p *Policy) pauseForTrainer(ctx context.Context) (func(), error) {
	p.fleet.stopReloads()
	resume, err := p.pauser.pause(ctx)
	if err != nil {
		return nil, err
	}
	end := p.tracker.markForPause(context.WithoutCancel(ctx))
	return func() {
		end()
		resume()
	}, nil
}

// lineage implements [policy.Backend.Lineage].
func (p *Policy) lineage() (lineage policy.Lineage) {
	p.fleet.read(func(l *ledger) { lineage = l.lineage() })
	return lineage
}

// Close stops watching the servers, waits for running abort requests and closes idle connections. If the policy has
// loaded a trainer's weights, it notes in the servers' labels that it no longer uses them.
// The caller must cancel running Generate calls.
func (p *Policy) Close() error {
	p.background.stop()
	p.loader.handBack()
	p.fleet.lateLoads.Close()
	p.network.closeIdle()
	return nil
}

// Abilities says what the probe has found so far.
func (p *Policy) Abilities() policy.Abilities {
	s := p.served.common.Load()
	a := p.Chat.Abilities()
	a.ExactTokens = true
	a.Window = s.Window
	a.Probe = p.Probe
	a.Close = p.Close
	a.Backend = backend{p}
	a.CheckArrays = p.prober.checkArrays
	a.CheckPictures = p.pictures.checkPictures
	a.PictureIDs = slices.Clone(p.model.pictureIDs)
	a.Bind = p.pictures.bind
	if s.Score {
		a.Score, a.ScoreTop = p.Score, p.generator.scoreTop
	}
	d := &a.Description
	d.Kind = "server"
	d.Model = s.Model
	d.Window = s.Window
	d.Capabilities = s.description()
	d.Weights = s.Loaded
	d.LogprobMode = string(p.served.wantedMode)
	if p.served.probed.Load() {
		d.LogprobMode = string(p.served.mode())
	}
	if path := p.teacher.firstModelPath(); path != "" {
		d.Capabilities["model_path"] = path
	}
	atStart := p.startWarnings.All()
	a.Notices = slices.Concat(a.Notices, atStart)
	a.Warnings = slices.Concat(a.Warnings, notice.Texts(atStart))
	return a
}
