package credit

import "fmt"

// TreeGRPOForm says how [TreeGRPO] combines its two levels.
type TreeGRPOForm string

const (
	// TreeGRPOSum is z_tree(R) + z_task(R), as in the paper and in the authors'
	// scripts. A tree with one leaf adds 0, whatever the singleton rule.
	TreeGRPOSum TreeGRPOForm = "sum"
	// TreeGRPOSeq is z_tree(z_task(R)), an option of the authors' code that
	// their scripts do not use. It is the same as intra, except that trees with
	// one leaf keep z_task, whatever the singleton rule.
	TreeGRPOSeq TreeGRPOForm = "seq"
	// TreeGRPOIntra is z_tree(R).
	TreeGRPOIntra TreeGRPOForm = "intra"
	// TreeGRPOInter is z_task(R).
	TreeGRPOInter TreeGRPOForm = "inter"
)

// TreeGRPO compares a leaf with those of its [Node.Subtree] and with those of
// its task (Tree-GRPO, arXiv 2509.21240). z is the A of [BaseGRPO]. Every edge
// of rollout ℓ gets A_ℓ.
type TreeGRPO struct {
	// Form says which rollouts are compared. intra: those of the same subtree. inter:
	// all of the task. sum: both advantages are added. seq: first with all rollouts of
	// the task, then the results within the subtree. Default sum.
	Form TreeGRPOForm `yaml:"form"`
}

// ID returns tree.grpo{sum} and so on.
func (m TreeGRPO) ID() string { return fmt.Sprintf("tree.grpo{%s}", m.Form) }

// Validate reports an unknown form.
func (m TreeGRPO) Validate() error {
	switch m.Form {
	case TreeGRPOSum, TreeGRPOSeq, TreeGRPOIntra, TreeGRPOInter:
		return nil
	}
	return fmt.Errorf("form: %q, must be sum, seq, intra or inter", m.Form)
}

func (m TreeGRPO) apply(t *compressed, o Options) applied {
	outcomes := t.outcomes()
	inter := BaseGRPO.advantages(outcomes, o)
	var as []*float64
	switch m.Form {
	case TreeGRPOInter:
		as = inter
	case TreeGRPOIntra:
		as = t.within(pointers(outcomes), o)
	case TreeGRPOSeq:
		o.Singleton = SingletonRaw
		as = t.within(inter, o)
	default:
		o.Singleton = SingletonZero
		as = t.within(pointers(outcomes), o)
		for i := range as {
			as[i] = add(as[i], inter[i])
		}
	}
	return applied{rows: t.spreadLeaves(as)}
}

// within returns z over the leaves of each subtree.
func (t *compressed) within(xs []*float64, o Options) []*float64 {
	trees := map[int][]int{}
	for i, l := range t.leaves {
		id := t.nodes[t.origin(l)].Subtree
		trees[id] = append(trees[id], i)
	}
	out := make([]*float64, len(xs))
	for _, members := range trees {
		group := make([]*float64, len(members))
		for j, i := range members {
			group[j] = xs[i]
		}
		for j, a := range o.grpo(group) {
			out[members[j]] = a
		}
	}
	return out
}

// add returns the sum, or nil if one of them is nil.
func add(a, b *float64) *float64 {
	if a == nil || b == nil {
		return nil
	}
	x := *a + *b
	return &x
}
