package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"focus/policy/internal/dialect"
)

// namedAdapter returns the adapter that a trainer has named last, or "". It takes the place of [Config.Model].
func (p *Policy) namedAdapter() string {
	if name := p.adapter.Load(); name != nil {
		return *name
	}
	return ""
}

// setAdapter implements [policy.Abilities.SetAdapter].
func (p *Policy) setAdapter(name string) error {
	for _, r := range p.all() {
		if engine := r.probeResult.Load().Engine; engine != "" && engine != "vLLM" {
			return p.withAddress(r, errors.New("a pause can name an adapter only on vLLM: merge the adapter into the model"))
		}
	}
	return p.switchAdapter(name)
}

// switchAdapter lets all requests, probes and health checks name this adapter, and ejects the replicas that lack it.
// It fails if all do. The name stays then, so that nothing falls back to the former adapter or the base model.
func (p *Policy) switchAdapter(name string) error {
	p.change(func() {
		p.adapter.Store(&name)
		common := *p.server.Load()
		common.Model, common.Adapter = name, name
		p.server.Store(&common)
		for _, r := range p.replicas {
			s := *r.probeResult.Load()
			s.Model, s.Adapter = name, name
			s.id.Model, s.id.Adapter = name, name
			r.probeResult.Store(&s)
		}
	})
	all := p.all()
	errs := make([]error, len(all))
	var group sync.WaitGroup
	for i, r := range all {
		group.Go(func() {
			ctx, cancel := context.WithTimeout(p.life, p.answerLimit(r))
			defer cancel()
			if err := explain(p.checkAdapter(ctx, r)); err != nil {
				p.eject(r, err)
				errs[i] = p.withAddress(r, err)
			}
		})
	}
	group.Wait()
	if slices.Contains(errs, nil) {
		return nil
	}
	return fmt.Errorf("no server has the adapter %q; load it and name it in another pause: %w", name, errors.Join(errs...))
}

// checkAdapter returns an error if a trainer has named an adapter, and r does not list it.
func (p *Policy) checkAdapter(ctx context.Context, r *replica) error {
	name := p.namedAdapter()
	if name == "" {
		return nil
	}
	return p.retryBriefly(ctx, func() error { return dialect.CheckAdapter(ctx, r.conn, name) })
}
