// Package credit computes the advantages of the rollouts of one task, which form a group or a tree.
//
// An [Estimator] is what [focus/agent/batch.Job] and [focus/agent/group.Player.Rows] take:
//
//	e := credit.Estimator{Method: credit.TD{Form: credit.TDLOO}, Options: credit.DefaultOptions()}
//
// A method of your own is a [Func], or a [TurnFunc] with a number for each turn. An estimator also works on bare
// numbers. Here the root has two children, and the first of them was branched:
//
//	c, err := e.Estimate(credit.Tree{Planned: 3, Nodes: []credit.Node{
//		{Parent: credit.NoParent},
//		{Parent: 0, Turns: 1},
//		{Parent: 1, Turns: 2, Reward: new(1.0)},
//		{Parent: 1, Turns: 1, Reward: new(0.0)},
//		{Parent: 0, Turns: 3, Reward: new(0.0)},
//	}})
//	advantages, weight := c.Turns(2) // one advantage for each turn of the edge to node 2
//
// # Methods
//
// Estimators are pure functions: the same numbers give the same result, bit for bit, in any order of siblings.
//
// A [Tree] is the search tree of one task with numbers in place of checkpoints.
// An [Estimator] is a [Method] with its [Options]. It removes masked leaves,
// joins each run of nodes without branches into one edge, computes the
// advantages of these edges, and gives each node the advantage of its edge. The
// methods and their ids:
//
//	Chain         chain.grpo, chain.drgrpo, chain.rloo
//	Broadcast     leaf.broadcast(base)      every edge of a rollout gets its advantage
//	Redistribute  leaf.redistribute(base)   every edge gets the ω-mean of its leaves
//	TreeGRPO      tree.grpo{sum,seq,intra,inter}
//	Subgroup      tree.subgroup{avg,size}
//	TD            tree.td{plain,loo,std}
//	Pairs         tree.pairs
//	GAE           tree.gae(λ)
//	TreeRL        tree.rl
//	Shrunk        tree.shrunk(κ)
//	FoldShape     fold.shape
//	Mistake       turn.mistake{base}(penalty)
//	Combine       w₁·a + w₂·b
//	Func          your own method
//	TurnFunc      your own method, with a number or a mask for each turn
//
// # Invariants
//
//  1. A rollout without a reward gets no advantage and changes no baseline, as
//     if it were not in the tree. But with [Node.Failed], it takes its share of the
//     weight with it, and its fork then counts that much less in the value above.
//  2. If all rewards are equal and no edge has a reward, every advantage is
//     exactly zero. The exceptions are a discount, the option singleton raw,
//     a named mistake, and a TurnFunc.
//  3. Splitting an edge in two changes no advantage and no value. For this
//     reason, γ discounts once for each edge of the compressed tree.
//  4. Weighting, degrees of freedom, epsilon and the rule for a group of one
//     are always explicit, because published implementations differ in all
//     four.
//  5. Rollouts with the weights ω_ℓ and edges with the weights ω_e give the
//     same gradient. Σ_ℓ ω_ℓ = 1 without failures, and ω_e = Σ_{ℓ∈e} ω_ℓ without lots.
//  6. The ω-mean of tree.td and tree.gae over the children of a node is zero
//     if all of them are trained and none has failed. So is the sum of chain.* over a task. This
//     does not hold for tree.pairs, tree.subgroup and tree.shrunk.
//  7. No advantage is NaN or infinite. Estimate returns an error instead.
//  8. The rollouts that begin with [Node.Apart] at one node get the advantages and
//     weights that they would get alone, with every method. So do all the others.
//     Only the filter for groups without spread looks at the whole tree.
//  9. With a [Tree.Planned] other than 0, no fork below an edge changes its weight by child-mean.
//     Rollouts that begin with [Node.Apart] are then weighed by the rule of [FirstRollouts].
//  10. The mean of weight × advantage over the lots of [Node.Chance] is that of the tree without
//     lots. A method for which this would not hold returns an error.
//  11. A method says what it needs in its [Abilities], so a wrapper that embeds one gives the same advantages.
//
// Package dataset writes the advantage of a turn to each of its tokens.
//
// # Formulas
//
// R is the return of a rollout, V the value of a checkpoint, and L(n) the scored
// rollouts below n. An edge leads from p to one of its k children c, and earns r.
// z(x) is (x − mean)/(std + eps). The type of each method names its paper.
//
//	grpo          z(R) over the task; drgrpo: R − mean; rloo: R − mean of the others
//	tree-grpo     sum: z within the subtree + z within the task; seq: z of z; intra, inter: one term
//	subgroup      the mean of R − mean over L(g), for all ancestors g; size: larger g count more
//	td            r + γV(c) − V(p); loo: times k/(k − 1); std: over the deviation of the children
//	pairs         r + V(c) − b(c), with b(c) the mean of the siblings' r + V and of the baseline above
//	gae           Σ (γλ)^j δ along the rollout, where δ is td
//	treerl        (V(n) − V(root) + V(n) − V(parent)) / √|L(n)|, with V the mean rloo below n
//	shrunk        td with V(n) = (κV(parent) + ΣR)/(κ + |L(n)|)
//	fold          (clip(R + Q, lo, hi) − mean R)/(std + eps), with Q the sum of a turn's rules
//	mistake       min(A, 0) − penalty at the mistake and max(A, 0) at the other turns, with A from the base
//
// A run stores one advantage for each token, also if rollouts share it. So gae gives
// the same rows as td for every λ, and broadcast and redistribute those of their base.
// Values by child-mean are unbiased if a strategy chooses by the state; Tree-GRPO, TreePO
// and TreeRL use leaf-mean. TreePO's whitening over a batch is left to the trainer, and
// FoldGRPO's rule about the scope of a sub-task is missing, because it needs a judge.
package credit
