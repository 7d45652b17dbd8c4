package job

import (
	"context"
	"fmt"
	"slices"

	"focus/rollout"
)

// arrays returns the names that requests ask for. A run without truncation has no sampling mask, also
// where a proposal truncates: its trainer must normalise over all tokens.
func (c *Config) arrays() []string {
	sp := c.Sampling.params()
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(c.Arrays))), func(name string) bool {
		return name == rollout.ArraySamplingMask && (!sp.Truncates() || sp.Temperature == 0)
	})
}

// checkArrays refuses a policy that cannot give the arrays of the job.
func (m *OpenModel) checkArrays(ctx context.Context, c *Config) error {
	sp := c.Sampling.params()
	sp.Arrays = c.arrays()
	switch {
	case len(sp.Arrays) == 0 && m.Can.CheckArrays == nil:
		return nil
	case len(sp.Arrays) == 0:
		return c.Policy.Under(m.Can.CheckArrays(ctx, sp)) // a server that returns arrays may not take all parameters
	case m.Can.CheckArrays == nil:
		return fmt.Errorf("arrays: the policy %s gives none: remove the key, or use policy: {kind: server}", m.Can.Description.Kind)
	}
	if err := m.Can.CheckArrays(ctx, sp); err != nil {
		return fmt.Errorf("arrays: %w", err)
	}
	return nil
}
