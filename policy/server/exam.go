package server

import (
	"context"

	"focus/policy"
)

// needsExam reports whether only a test request can show that a sick replica has recovered. A reload is the better
// proof, but a trainer may send its weights itself, or delete their folder.
func (f *fleet) needsExam(r *replica) bool {
	if !r.ignored.Load() {
		return false
	}
	needs := false
	f.read(func(l *ledger) {
		w := l.served.newest.Load()
		needs = r.recovery.sick && !r.recovery.isReloading() && (w.unchanged == nil || w.proofFor(r) != "")
	})
	return needs && !f.lateLoads.Has(r.conn.Name)
}

// examineIfSick lets a sick replica take part in updates again, if it needs an exam and passes it.
func (m *monitor) examineIfSick(ctx context.Context, r *replica) {
	if !m.fleet.needsExam(r) {
		return
	}
	_ = m.pauser.betweenPauses(ctx, r, func(ctx context.Context) { // an exam that was cancelled is made again later
		p := m.prober.newProbe(r)
		if p.step(ctx, func(ctx context.Context) error { return m.examine(ctx, p) }) == nil && ctx.Err() == nil {
			m.fleet.change(func(*ledger) { r.recovery.sick = r.recovery.isReloading() })
		}
	})
}

// examine returns nil if a replica answers and samples. If the policy loads the weights, it also accepts one that cannot
// sample before the next update: that wakes it, resumes it and gives it its adapter.
func (m *monitor) examine(ctx context.Context, p *probe) error {
	if _, err := m.observer.readState(ctx, p.r); err != nil || p.Window == 0 {
		return err // a replica without a window was never probed, and gets no work before it has passed a probe
	}
	loads := m.served.newest.Load().training.Loaded
	asleep := p.checkAwake(ctx)
	paused := p.id.Dialect.Paused
	if loads && (asleep != nil || paused != nil && paused(ctx, p.r.conn)) {
		return nil
	}
	if asleep != nil {
		return asleep
	}
	err := p.checkShortReply(ctx)
	if loads && kindOf(err) == policy.KindRefused {
		return nil
	}
	return err
}
