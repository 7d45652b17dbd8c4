package job

import (
	"context"
	"fmt"
	"slices"

	"focus/rollout"
)

// arrays returns the names of the per-token arrays that each request to the policy asks for. A job whose sampling
// leaves out no tokens has no sampling mask, even if search.proposal leaves some out, because its trainer must
// normalise over all tokens.
func (c *Config) arrays() []string {
	sp := c.Sampling.params()
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(c.Arrays))), func(name string) bool {
		return name == rollout.ArraySamplingMask && (!sp.Truncates() || sp.Temperature == 0)
	})
}

// checkArrays refuses a policy that cannot return the per-token arrays that the job's key `arrays` lists.
func (m *OpenModel) checkArrays(ctx context.Context, c *Config) error {
	sp := c.Sampling.params()
	sp.Arrays = c.arrays()
	switch {
	case len(sp.Arrays) == 0 && m.Can.CheckArrays == nil:
		return nil
	case len(sp.Arrays) == 0:
		return c.Policy.Under(m.Can.CheckArrays(ctx, sp)) // a server that returns arrays may refuse some sampling parameters
	case m.Can.CheckArrays == nil:
		return fmt.Errorf("arrays: the policy %s gives none: remove the key, or use policy: {kind: server}", m.Can.Description.Kind)
	}
	if err := m.Can.CheckArrays(ctx, sp); err != nil {
		return fmt.Errorf("arrays: %w", err)
	}
	return nil
}
