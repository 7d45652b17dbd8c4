package tinylm

import (
	"context"

	"focus/policy"
	"focus/rollout"
)

// backend is the part of [policy.Backend] that an engine in this process has: it loads weights and names them.
type backend struct {
	policy.UnimplementedBackend
	p *Policy
}

func (b backend) LoadWeights(ctx context.Context, folder string, version rollout.PolicyVersion) error {
	return b.p.LoadWeights(ctx, folder, version)
}

func (b backend) SetVersion(version rollout.PolicyVersion) error {
	b.p.rename(version)
	return nil
}
