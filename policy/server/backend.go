package server

import (
	"context"
	"time"

	"focus/internal/client/sampler"
	"focus/policy"
	"focus/rollout"
)

// backend implements [policy.Backend] with the parts of a Policy.
type backend struct{ p *Policy }

func (b backend) GuardUpdates(check func() error) { b.p.loader.setGuard(check) }

func (b backend) Train(ctx context.Context, version rollout.PolicyVersion) error {
	return b.p.train(ctx, version)
}

func (b backend) FixWeights() { b.p.teacher.fixWeights() }

func (b backend) Inherit(lineage policy.Lineage) { b.p.tracker.inherit(lineage) }

func (b backend) LoadWeights(ctx context.Context, folder string, version rollout.PolicyVersion) error {
	return b.p.LoadWeights(ctx, folder, version)
}

func (b backend) Pause(ctx context.Context) (func(), error) { return b.p.pauseForTrainer(ctx) }

func (b backend) SetAdapter(name string) error { return b.p.tracker.setAdapter(name) }

func (b backend) SetVersion(version rollout.PolicyVersion) error {
	b.p.SetVersion(version)
	return nil
}

func (b backend) CheckUpdate() error { return b.p.loader.checkUpdate() }

func (b backend) UpdateMetrics() map[string]float64 { return b.p.loader.history.Metrics() }

func (b backend) Restarted(ctx context.Context) []string { return b.p.loader.restartedURLs(ctx) }

func (b backend) Reload(ctx context.Context, folder string, unchanged func() error) error {
	return b.p.loader.reload(ctx, folder, unchanged)
}

func (b backend) Servers() (servers []policy.Server, managed bool) { return b.p.Servers(), true }

func (b backend) Samplers(ctx context.Context) []sampler.Server { return b.p.prober.samplers(ctx) }

func (b backend) Lineage() policy.Lineage { return b.p.lineage() }

func (b backend) PausedTime() func() time.Duration { return b.p.pauser.clock.Total }

func (b backend) Share(part float64, byURL map[string]float64) { b.p.fleet.share(part, byURL) }
