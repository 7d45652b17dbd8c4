package job

import (
	"context"

	"focus/internal/batch/wiring"
)

// arrays returns the names of the per-token arrays that each request to the policy asks for.
func (c *Config) arrays() []string { return wiring.Arrays(c.Arrays, c.Sampling.params()) }

// checkArrays refuses a policy that cannot return the per-token arrays that the job's key `arrays` lists.
func (m *OpenModel) checkArrays(ctx context.Context, c *Config) error {
	sp := c.Sampling.params()
	sp.Arrays = c.arrays()
	err := wiring.CheckArrays(ctx, m.Can, sp)
	if len(sp.Arrays) == 0 {
		return c.Policy.Under(err)
	}
	return wiring.Under("arrays", err)
}
