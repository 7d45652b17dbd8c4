package credit

import "fmt"

// GAE is A_λ(e_t, ℓ) = Σ_j (γλ)^j·δ(e_{t+j}) along rollout ℓ, with the δ of
// [TDPlain] (arXiv 1506.02438, on a tree). λ = 0 gives td, and λ = 1 the return
// from here minus V(p). The ω-mean over the rollouts through an edge is td for
// every λ, if all rollouts that count in V are trained.
type GAE struct {
	// Lambda of GAE, from 0 to 1. It changes the advantages only in a tree whose values also count untrained rollouts,
	// such as the probes of vineppo. Otherwise the later edges cancel out, and gae equals td with the form plain.
	// Default 0.95.
	Lambda float64 `yaml:"lambda"`
}

// ID returns tree.gae(λ).
func (m GAE) ID() string { return fmt.Sprintf("tree.gae(%v)", m.Lambda) }

// Validate reports a λ out of range.
func (m GAE) Validate() error {
	if !(m.Lambda >= 0 && m.Lambda <= 1) {
		return fmt.Errorf("lambda: %v, must be at least 0 and at most 1", m.Lambda)
	}
	return nil
}

func (m GAE) apply(t *compressed, o Options) applied {
	values := t.values(o)
	// The later edges take the differences whose ω-mean is zero, also if a branch has failed.
	own, later := t.fairDeltas(values, o), t.deltas(values, o)
	rows := make([][]float64, len(t.leaves))
	a := make([]float64, len(t.edges))
	for i, l := range t.leaves {
		ahead := 0.0
		for at := l; at != 0; at = t.edges[at].parent {
			a[at] = own[at] + o.Gamma*m.Lambda*ahead
			ahead = later[at] + o.Gamma*m.Lambda*ahead
		}
		rows[i] = t.expand(l, func(k int) float64 { return a[k] })
	}
	return applied{rows: rows}
}
