package job

import (
	"context"
	"errors"
	"fmt"

	"focus/internal/hub"
	"focus/policy"
)

// buildPolicy builds the policy of a job. A job without policy.tokenizer asks its server for the model. If that is
// off, the reused run names the model, and [reused.same] compares the tokenizer and the template by their hashes.
func (l *Live) buildPolicy(ctx context.Context, d Deps) (policy.Policy, error) {
	p := l.Plan
	built, err := p.registry.Policies.Build(d, p.Config.Policy)
	if p.reused == nil || !errors.Is(err, policy.ErrNoServer) {
		return built, err
	}
	old := p.reused.run.Policy
	for _, name := range []string{old.Weights.Root, old.Model} {
		if folder, missing := hub.Tokenizer(ctx, name, d.Notice); missing == nil {
			d.Model.Found(Model{Folder: folder})
			return p.registry.Policies.Build(d, p.Config.Policy)
		}
	}
	return nil, fmt.Errorf("%w. To go on without the server, set policy.tokenizer to the folder or the name of the model %q", err, old.Model)
}
