package credit

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
)

// Method is the formula of an estimator. Validate reports parameters out of
// range. A wrapper embeds a method, and then behaves as that method.
type Method interface {
	// ID returns the name with the parameters, such as tree.td{loo}.
	ID() string
	Validate() error
	// Abilities says what the method needs and how it counts.
	Abilities() Abilities
	// apply computes the advantages of a compressed tree.
	apply(t *compressed, o Options) applied
}

// applied has one row for each leaf of t.leaves, with one advantage for each
// original node on its path. A row is nil if the leaf gets no advantage. If
// values is nil, the values follow from the options. err is an error of a
// user's method.
type applied struct {
	rows   [][]float64
	values []float64
	err    error
	// masked has the turns that a [TurnFunc] has masked.
	masked map[pathNode]bool
}

// Estimator is a method with its options.
type Estimator struct {
	Method  Method
	Options Options
}

// Credit has the advantages, weights and values of a tree.
type Credit struct {
	// Nodes has one entry for each node of the tree.
	Nodes []NodeCredit
	// ZeroSpread says that all outcomes of the task are the same, or that it was
	// dropped. It is false if nothing was scored, or if a rollout has a [Node.Mistake].
	ZeroSpread bool
	// Dropped says that [Options.DropZeroSpread] left out the rollouts.
	Dropped bool
	// Shares has, by the node at which a trained rollout ends, its share in the advantage of each of its last turns.
	// It is set only for a method with a [TurnFunc].
	Shares map[int][]float64 `json:"-"`

	tree Tree // the tree after cut: the nodes after Nodes are parts of edges
	// parts has the credit of every node of tree.
	parts []NodeCredit
	// rows has one entry for each trained leaf, in the order of the leaves.
	rows []row
	// weight is the sum of the weights of the rows.
	weight int
	// masked has the edges of rows that give no advantage and no weight.
	masked map[pathNode]bool
	// byTurn says that the method has a [TurnFunc].
	byTurn bool
	// lots is nil if no node has a Chance.
	lots *lots
}

// NodeCredit is the credit of the edge that leads to a node.
type NodeCredit struct {
	// Value is V of the checkpoint; nil if no leaf below has a score.
	Value *float64
	// Advantage is Σ_ℓ ω_ℓ·A(e,ℓ) / ω_e over the rollouts through the edge. It
	// is nil at the root and if no trained rollout passes. If the turns of the
	// edge have different advantages, it is that of the last turn; see
	// [Credit.Turns].
	Advantage *float64
	// Omega is ω_e, the sum of ω_ℓ over the rollouts through the edge.
	Omega float64
	// Leaves is the number of scored leaves at or below the node.
	Leaves int
	// Masked says that [Options.Overlong] removed this leaf.
	Masked bool
	// Skipped says that a [TurnFunc] has masked all turns of this leaf's rollout.
	Skipped bool
}

// row is the credit of one rollout.
type row struct {
	// branch has the nodes from below the root to the leaf, and advantages one
	// number for each of them.
	branch     []int
	advantages []float64
	// omega is ω_ℓ. The sum over all rows is 1, or less if rollouts were
	// dropped or have failed.
	omega float64
}

// Validate reports every option and parameter out of range.
func (e Estimator) Validate() error {
	if _, err := abilitiesOf(e.Method); err != nil {
		return err
	}
	return errors.Join(e.Options.Validate(), e.Method.Validate())
}

// ID returns the id of the method.
func (e Estimator) ID() string {
	if _, err := abilitiesOf(e.Method); err != nil {
		return "none"
	}
	return e.Method.ID()
}

// MarshalJSON returns {"id": …, "options": {…}}.
func (e Estimator) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		ID      string  `json:"id"`
		Options Options `json:"options"`
	}{e.ID(), e.Options})
}

// Estimate computes the credit of the tree of one task. It returns an error if
// the nodes are not a tree or the numbers are too large.
func (e Estimator) Estimate(tree Tree) (*Credit, error) {
	if err := e.Validate(); err != nil {
		return nil, fmt.Errorf("estimator %s: %w", e.ID(), err)
	}
	if _, _, err := tree.children(); err != nil {
		return nil, err
	}
	if tree.Planned < FirstRollouts {
		return nil, tree.errorf("%d planned rollouts, must be at least 0, or FirstRollouts", tree.Planned)
	}
	cut, err := tree.cut(e.Method)
	if err != nil {
		return nil, err
	}
	masked := e.Options.overlong(cut)
	var drawn *lots
	if tree.hasLots() {
		if !e.allowsLots(tree) {
			return nil, fmt.Errorf("estimator %s: %w", e.ID(), errLots)
		}
		drawn = cut.estimateReturns()
		// Only equal estimates teach nothing. A group of winners has a gradient if one of them has survived a lot.
		e.Options.DropBy = DropByReturn
	}
	t, err := compress(cut)
	if err != nil {
		return nil, err
	}
	c := &Credit{tree: cut, parts: make([]NodeCredit, len(cut.Nodes)), masked: map[pathNode]bool{}, byTurn: e.Abilities().ByTurn, lots: drawn}
	all, err := comparisons(cut, t)
	if err != nil {
		return nil, err
	}
	// Rollouts with a named mistake teach something, also if all have the reward 0.
	if !t.hasMistake() {
		c.Dropped, c.ZeroSpread = e.Options.spreadOf(tree, t, all)
	}
	c.Nodes = c.parts[:len(tree.Nodes)]
	for _, n := range masked {
		c.Nodes[n].Masked = true
	}
	if err := e.compare(c, all); err != nil {
		return nil, fmt.Errorf("%s of task %s: %w", e.ID(), tree.Task, err)
	}
	if c.byTurn {
		c.settleSpread(e.Options)
	}
	c.join()
	if drawn != nil {
		drawn.weighSurvivors(c.parts)
	}
	if c.byTurn {
		c.noteShares()
	}
	if err := c.check(); err != nil {
		return nil, fmt.Errorf("%s of task %s: %w", e.ID(), tree.Task, err)
	}
	return c, nil
}

// compare sets the values and the rows of each set of rollouts that share a baseline.
func (e Estimator) compare(c *Credit, all []comparison) error {
	var weights []int // of the set of each row
	for _, t := range all {
		got := e.Method.apply(t.compressed, e.Options)
		if got.err != nil {
			return got.err
		}
		if got.values == nil {
			got.values = t.values(e.Options)
		}
		c.value(t, got.values)
		if c.Dropped && !c.byTurn {
			continue
		}
		maps.Copy(c.masked, got.masked)
		c.skipMasked(t, got.masked)
		if c.lots != nil {
			c.lots.takeOutFailed(t.compressed, got.rows, e)
		}
		rows := t.rows(got.rows, t.omegas(e.Options.Weighting))
		for i, r := range rows {
			rows[i] = t.own(r)
		}
		weight := t.weight(rows, c.tree.Planned)
		c.weight += weight
		if c.lots != nil {
			for i, r := range rows {
				rows[i] = c.lots.trainedPart(t.compressed, r)
			}
		}
		c.rows = append(c.rows, rows...)
		weights = append(weights, slices.Repeat([]int{weight}, len(rows))...)
	}
	for i, weight := range weights {
		c.rows[i].omega *= float64(weight) / float64(c.weight)
	}
	return nil
}

// rows returns the rows of all leaves that are trained and have an advantage.
func (t *compressed) rows(as [][]float64, omegas []float64) []row {
	var out []row
	for i, l := range t.leaves {
		if as[i] == nil || t.edges[l].trained == 0 {
			continue
		}
		r := row{advantages: as[i], omega: omegas[l]}
		for _, e := range t.path(l) {
			r.branch = append(r.branch, t.edges[e].run...)
		}
		out = append(out, r)
	}
	return out
}

// value sets the value of each node. Within a run it is the value of the end
// plus the rewards that are still to come on the way there.
func (c *Credit) value(t comparison, v []float64) {
	for i := range t.edges {
		e, ahead := &t.edges[i], v[i]
		for _, v := range slices.Backward(e.run) {
			n, x := v, ahead
			if t.valued(c.tree, n) {
				c.parts[n].Value, c.parts[n].Leaves = &x, e.leaves
			}
			ahead += t.nodes[n].EdgeReward
		}
	}
	if len(t.leaves) > 0 && t.valued(c.tree, t.root) {
		c.parts[t.root].Value, c.parts[t.root].Leaves = &v[0], len(t.leaves)
	}
}

// join computes the credit of the edges from that of the rows.
func (c *Credit) join() {
	as, ws := make([][]float64, len(c.parts)), make([][]float64, len(c.parts))
	for _, r := range c.rows {
		for i, n := range r.branch {
			if c.masked[pathNode{r.branch[len(r.branch)-1], n}] {
				c.parts[n].Advantage = new(0.0) // with the weight 0, unless another rollout trains the turn
				continue
			}
			as[n], ws[n] = append(as[n], r.advantages[i]), append(ws[n], r.omega)
		}
	}
	for n := range c.parts {
		if len(as[n]) > 0 {
			a := mean(as[n], ws[n])
			c.parts[n].Advantage, c.parts[n].Omega = &a, sum(ws[n])
		}
	}
}

// check returns an error if a number overflowed.
func (c *Credit) check() error {
	finite := func(x float64) bool { return !math.IsNaN(x) && !math.IsInf(x, 0) }
	for _, r := range c.rows {
		for i, a := range r.advantages {
			if !finite(a) {
				return fmt.Errorf("advantage %v at node %d", a, r.branch[i])
			}
		}
	}
	for i, n := range c.parts {
		if n.Value != nil && !finite(*n.Value) || n.Advantage != nil && !finite(*n.Advantage) {
			return fmt.Errorf("a value or advantage at node %d is out of range", i)
		}
	}
	return nil
}

// Turns returns the credit of an edge for trainers that see each sampled token
// once: the advantage of each turn, and one weight for all of them. If no
// trained rollout passes, it returns nil and 0.
//
// The weight is the edge's share of the root's weight; see [Tree.Planned].
func (c *Credit) Turns(node int) (advantages []float64, weight float64) {
	end := c.Nodes[node]
	if end.Advantage == nil {
		return nil, 0
	}
	advantages = []float64{}
	for at := node; at == node || at >= len(c.Nodes); at = c.tree.Nodes[at].Parent {
		a := slices.Repeat([]float64{*c.parts[at].Advantage}, c.tree.Nodes[at].Turns)
		advantages = append(a, advantages...)
	}
	return advantages, end.Omega * float64(c.weight)
}

// EffectiveLeaves returns (Σ_ℓ ω_ℓ)² / Σ_ℓ ω_ℓ²: the number of independent
// rollouts with the same total weight. It is 0 without rollouts.
func (c *Credit) EffectiveLeaves() float64 {
	var omegas, squares []float64
	for _, r := range c.rows {
		omegas, squares = append(omegas, r.omega), append(squares, r.omega*r.omega)
	}
	total := sum(omegas)
	if total == 0 {
		return 0
	}
	return total * total / sum(squares)
}
