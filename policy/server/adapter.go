package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// setAdapter implements [policy.Backend.SetAdapter].
func (u *updateTracker) setAdapter(name string) error {
	for _, r := range u.fleet.all() {
		if engine := r.probeResult.Load().Engine; engine != "" && engine != "vLLM" {
			return u.prober.withAddress(r, errors.New("a pause can name an adapter only on vLLM: merge the adapter into the model"))
		}
	}
	return u.switchAdapter(name)
}

// switchAdapter makes all requests, probes and health checks name this LoRA adapter, and ejects the replicas that lack
// it. It fails if all replicas lack it. The name stays even then, so that no request falls back to the former adapter
// or to the base model.
func (u *updateTracker) switchAdapter(name string) error {
	u.fleet.change(func(l *ledger) { l.nameAdapter(name) })
	all := u.fleet.all()
	if u.fleet.working.Load() > 0 {
		all = slices.DeleteFunc(all, func(r *replica) bool { return r.ignored.Load() }) // a probe checks their adapter later
	}
	errs := make([]error, len(all))
	var group sync.WaitGroup
	for i, r := range all {
		group.Go(func() {
			ctx, cancel := context.WithTimeout(u.background.ctx, u.fleet.answerLimit(r))
			defer cancel()
			if err := describeFailure(u.prober.newProbe(r).checkAdapter(ctx)); err != nil {
				u.fleet.eject(r, err)
				errs[i] = u.prober.withAddress(r, err)
			}
		})
	}
	group.Wait()
	if slices.Contains(errs, nil) {
		return nil
	}
	return fmt.Errorf("no server has the adapter %q; load it and name it in another pause: %w", name, errors.Join(errs...))
}
