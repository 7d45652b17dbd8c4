package credit

import "fmt"

// TDForm says how [TD] scales a difference of values.
type TDForm string

const (
	// TDPlain does not scale. It makes the gradient smaller by (k−1)/k for k
	// children, because a child is part of its own baseline.
	TDPlain TDForm = "plain"
	// TDLOO multiplies by k/(k−1). With child-mean, this is V(c) minus the mean
	// of its siblings, which is unbiased.
	TDLOO TDForm = "loo"
	// TDStd divides by the standard deviation of r_pc + γV(c) over the siblings,
	// plus eps.
	TDStd TDForm = "std"
)

// TD is A(p→c) = r_pc + γV(c) − V(p) on the compressed tree (SPO, arXiv
// 2505.23564; VinePPO, arXiv 2410.01679; std: TreeRPO, arXiv 2506.05183 and
// GRPO-MA, arXiv 2509.24494). With loo and std, an only child always gets 0.
type TD struct {
	// Form says how the advantages of siblings are scaled. plain: not at all. loo: times
	// k/(k−1) for k siblings. std: divided by their standard deviation. Default loo.
	Form TDForm `yaml:"form"`
}

// ID returns tree.td{loo} and so on.
func (m TD) ID() string { return fmt.Sprintf("tree.td{%s}", m.Form) }

// Validate reports an unknown form.
func (m TD) Validate() error {
	switch m.Form {
	case TDPlain, TDLOO, TDStd:
		return nil
	}
	return fmt.Errorf("form: %q, must be plain, loo or std", m.Form)
}

func (m TD) apply(t *compressed, o Options) applied {
	v := t.values(o)
	a := t.fairDeltas(v, o)
	for p := range t.edges {
		scale := m.scale(t, p, v, o)
		for _, c := range t.edges[p].children {
			a[c] *= scale
		}
	}
	return applied{rows: t.spreadEdges(a)}
}

// scale returns the factor for the differences to the children of p.
func (m TD) scale(t *compressed, p int, v []float64, o Options) float64 {
	k := float64(len(t.edges[p].children))
	switch {
	case m.Form == TDPlain:
		return 1
	case k < 2:
		return 0
	case m.Form == TDLOO:
		return k / (k - 1)
	}
	gains, _ := t.gains(p, v, o.Gamma)
	_, std := moments(snap(gains), o.DDof)
	if std == 0 {
		return 0
	}
	return 1 / (std + o.Eps)
}
