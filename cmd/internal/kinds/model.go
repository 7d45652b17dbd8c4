package kinds

import (
	"cmp"
	"fmt"

	"focus/cmd/internal/run/job"
	"focus/cmd/internal/run/rundir"
	"focus/internal/hub"
	"focus/internal/private"
	"focus/policy"
	"focus/policy/server"
	"focus/policy/tinylm"
	"focus/policy/vllm"
)

func openServer(d job.Deps, c server.Config) (policy.Policy, error) {
	c.Notice, c.Folder = d.Notice, d.Model.Known()
	p, err := server.Open(d.Context, c)
	if err != nil {
		c.Folder, err = job.ReusedTokenizer(d, err)
		if err != nil {
			return nil, err
		}
		p, err = server.Open(d.Context, c)
	}
	if err != nil {
		return nil, err
	}
	d.Model.Found(job.Model{Folder: p.Folder()})
	return p, nil
}

// openVLLM finds the folder of the served model and opens the policy.
func openVLLM(d job.Deps, c vllm.Config) (_ policy.Policy, err error) {
	if c.Folder, err = hub.Tokenizer(d.Context, cmp.Or(d.Model.Known(), c.Tokenizer), d.Notice); err != nil {
		return nil, fmt.Errorf("tokenizer: %w", err)
	}
	d.Model.Found(job.Model{Folder: c.Folder})
	return vllm.Open(c)
}

// openTinylm finds the folder of the checkpoint, if the configuration names one, and opens the
// policy.
func openTinylm(d job.Deps, c tinylm.PolicyConfig) (_ policy.Policy, err error) {
	if c.Model != "" {
		if c.Folder, err = hub.Checkpoint(d.Context, cmp.Or(d.Model.Known(), c.Model), d.Notice); err != nil {
			return nil, fmt.Errorf("model: %w", err)
		}
	}
	d.Model.Found(job.Model{Folder: c.Folder, Weights: true})
	private.JobOf(&c).NeverFused = job.RulesOf(d) < rundir.RulesOfFusedArithmetic
	return tinylm.NewPolicy(c)
}
