package credit

import (
	"cmp"
	"math"
	"slices"
)

// sum adds in ascending order, so that the order of siblings changes no bit.
func sum(xs []float64) float64 {
	total := 0.0
	for _, x := range slices.Sorted(slices.Values(xs)) {
		total += x
	}
	return total
}

// mean weighs each x by its w. Nil weighs all the same. The mean of equal
// numbers is exactly that number.
func mean(xs, ws []float64) float64 {
	if len(xs) == 0 {
		return 0
	}
	if equal(xs) {
		return xs[0]
	}
	if ws == nil {
		return sum(xs) / float64(len(xs))
	}
	weighed := make([]float64, len(xs))
	for i, x := range xs {
		weighed[i] = ws[i] * x
	}
	return sum(weighed) / sum(ws)
}

func equal(xs []float64) bool {
	for _, x := range xs {
		if x != xs[0] {
			return false
		}
	}
	return true
}

// roundoff is the largest relative difference that is treated as a rounding
// error.
const roundoff = 1e-12

// snap makes numbers equal if they differ only by rounding. Otherwise a
// division by their deviation would turn rounding errors into advantages.
func snap(xs []float64) []float64 {
	out, order, size := slices.Clone(xs), make([]int, len(xs)), 0.0
	for i, x := range xs {
		order[i], size = i, max(size, math.Abs(x))
	}
	slices.SortFunc(order, func(i, j int) int { return cmp.Compare(xs[i], xs[j]) })
	for at := 1; at < len(order); at++ {
		if below := out[order[at-1]]; out[order[at]]-below <= roundoff*size {
			out[order[at]] = below
		}
	}
	return out
}

// gains returns r_pc + γV(c) for each child c of an edge, and the shares of
// their leaves.
func (t *compressed) gains(p int, v []float64, gamma float64) (gains, leaves []float64) {
	for _, c := range t.edges[p].children {
		gains = append(gains, t.edges[c].earned+gamma*v[c])
		leaves = append(leaves, float64(t.edges[c].leaves))
	}
	return gains, leaves
}

// values returns V for each edge: V(ℓ) = R_ℓ, V(p) = Σ_c ω(c|p)·(r_pc + γV(c)).
func (t *compressed) values(o Options) []float64 {
	v := make([]float64, len(t.edges))
	for i := len(t.edges) - 1; i >= 0; i-- {
		if t.edges[i].isLeaf() {
			v[i] = t.edges[i].reward
			continue
		}
		gains, weights := t.gains(i, v, o.Gamma)
		if o.Weighting == ChildMean {
			weights = t.childWeights(i)
		}
		v[i] = mean(gains, weights)
	}
	return v
}

// deltas returns δ(p→c) = r_pc + γV(c) − V(p) for each edge c, and 0 at the
// root.
func (t *compressed) deltas(v []float64, o Options) []float64 {
	out := make([]float64, len(t.edges))
	for i := 1; i < len(t.edges); i++ {
		k := t.edges[i]
		out[i] = k.earned + o.Gamma*v[i] - v[k.parent]
	}
	return out
}

// fairDeltas is deltas, but with a V(p) in which no child counts less for its failed branches. Otherwise a child that
// forks would be a smaller part of its own baseline than one that ends early.
func (t *compressed) fairDeltas(v []float64, o Options) []float64 {
	out := t.deltas(v, o)
	for p := range t.edges {
		if o.Weighting != ChildMean || t.childWeights(p) == nil {
			continue
		}
		gains, _ := t.gains(p, v, o.Gamma)
		baseline := mean(gains, nil)
		for i, c := range t.edges[p].children {
			out[c] = gains[i] - baseline
		}
	}
	return out
}
