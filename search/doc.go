// Package search decides where the rollouts of a task branch. It grows one tree of checkpoints for each task.
//
// Choose a built-in strategy, such as [Group] or [Pairs], or write a [Func]. Either can stand in batch.Job.Search. This
// one plays two steps of four rollouts, and finishes each of them twice:
//
//	search.Func{Run: func(ctx context.Context, t *search.FuncTree) error {
//		paths, err := t.Expand(search.Fork{From: t.Root.Times(4), Steps: 2})
//		if err != nil {
//			return err
//		}
//		var twice search.Fork
//		for _, path := range paths {
//			twice.From = append(twice.From, path.End().Times(2)...)
//		}
//		_, err = t.Expand(twice)
//		return err
//	}}
//
// # Without a job
//
// A [Search] says what to play, and you report the results. Package agent plays the rollouts, and package credit
// computes advantages. The values of nodes in this package only help to choose.
//
//	s, err := search.New(tree, strategy, search.Config{})
//	defer s.Close()
//	for !s.Done() {
//		err := s.Plan(ctx, search.Abilities{}) // only a Func needs Plan and Close
//		for x, ok := s.Next(); ok; x, ok = s.Next() {
//			err := s.Apply(play(x))
//		}
//	}
//
// The example of [Search] plays several expansions at the same time. With [Rewind], the loop must also answer
// [Search.Failed] when nothing is in flight, and with [Rewind.UntilSolved] after each round. With a [Waiter] of your
// own, it must answer [Search.Waiting].
//
// # Strategies
//
// The type of each strategy states its rule: [Group], [Pairs], [TreeGRPO], [TreePO], [TreeRL],
// [SPOTree], [VinePPO], [ARPO], [Beam], [BestFirst], [PUCT], [ValueRefinement] and [Rewind].
// Those that branch where the policy is unsure use −log p of the sampled ids. That
// is an unbiased estimate of the entropy only if the logprobs belong to the
// distribution that was sampled from, as at temperature 1 without truncation.
//
// A [Strategy] is a list of passes, which run one after another. A [Pass] has
// an [Allocator], which chooses the checkpoint, a budget, a [Gate], which
// limits how many expansions run at once and how many children a node has, and
// a [Proposal], which chooses the sampling parameters. A pass begins when all
// expansions of the one before have a result.
//
// # Rules
//
// The package does no I/O and reads no clock. Its only goroutine runs a [Func] while the caller waits.
//
//  1. The same strategy with the same results makes the same choices. With
//     order [Tickets], results join the tree in the order of their requests,
//     so the tree does not depend on timing or on concurrency.
//  2. A tree only gets new nodes. The parent, the checkpoint and the edge of a
//     node never change; its statistics do.
//  3. Each expansion has its own branch name, so no two expansions of a tree
//     use the same random numbers.
//  4. An expansion that failed is a node with the cause of the failure. It
//     counts as a leaf in the budget, and nothing continues from it.
//  5. The most that an expansion may cost is reserved before it is requested.
//     Afterwards its real cost is charged and the rest is free again. So a
//     limit is exceeded only if an expansion costs more than its reservation.
//  6. When a search is done, nothing is in flight and nothing is reserved.
//  7. A number that could not be computed is absent, never zero.
//
// # Unbiased trees
//
// Choose a fork before sampling past it, and play each path to its end. [Pairs], [SPOTree] and [VinePPO] do that.
// A strategy that does not has [Traits].Hindsight. Pass [Strategy].PlannedRollouts on to the estimator, so that
// the weight of a tree does not depend on its replies.
//
// # Budgets
//
// Only generated tokens, turns and leaves can be reserved, so running expansions may
// exceed a limit on prompt tokens, tool calls or time. An agent without limits on its
// steps and replies reserves usual sizes, so it may exceed turns and generated tokens
// too. A small limit on generated tokens lets few expansions run at once. Time is the
// sum over all expansions, and makes the tree depend on timing.
//
// # The bias of a pilot
//
// Take rewards of 0 and 1, and a task that is solved with the probability p. A pilot
// of k rollouts goes on with the probability 1 − p^k − (1 − p)^k, so a task with p
// near 0 or 1 keeps about k/size of its weight. If unsolved tasks get more rollouts,
// at least up to size, only tasks near 1 lose weight. The rules look only at rewards,
// so with independent rollouts, and a loss that does not divide by their lengths, the
// expected gradient of a task keeps the direction of ∇p. Nothing corrects its length.
//
// # Repeated rewinds
//
// With [Rewind.UntilSolved], the next round begins before the latest mistake of the last one. While no branch gets
// further, every second round begins further back: 1, 3, 7 and more turns before the mistake.
//
// A named turn can be wrong. If most mistakes of a round lie before the node at which it began, its branches were
// lost from their start. The search then goes back to that one of these mistakes which is named most often.
package search
