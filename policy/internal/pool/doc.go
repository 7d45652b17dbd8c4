// Package pool decides which server gets a request, and when. It schedules conversations: a conversation
// holds its tokens in a server's KV cache also while its tool runs, which the server's gauge does not show.
//
// The pool cannot change a server's cache. It keeps its own count of the tokens there, and holds requests
// back so that the server does not have to drop a prefix that will be needed again.
//
// Words:
//
//   - A member is one server. Its budget is the number of tokens that the pool may keep in its cache.
//   - A resident is a conversation whose tokens count against a budget. That member is its home.
//   - To admit a conversation makes it a resident. To evict it takes its tokens out of the count.
//   - A slot is the right to have one request open on a member. To grant a request gives it a slot.
//
// A conversation is in one of these states:
//
//	state     has a home   has a request   is listed in
//	waiting   no           yes             Pool.waiting
//	queued    yes          yes             Member.residents and Member.queue
//	running   yes          yes, open       Member.residents
//	idle      yes          no              Member.residents and Member.idle
//
// It goes from waiting to queued when it is admitted, to running when it is granted, to idle with its
// reply, and to queued with its next request. A queued conversation that is evicted waits again. A running
// or idle one that is evicted is listed nowhere, like a new one, and waits with its next request.
//
// Invariants:
//
//  1. A member gets a request only while it is up and has fewer than its limit, and the pool has
//     fewer than its own. The limit follows the load that the server reports. Other requests wait
//     here, where no time limit runs. No request waits while no member is up.
//  2. Only a resident of a member sends requests to it. Its prompt, and the reply and observation
//     that it expects, count against the member's budget; a prefix that residents share counts once.
//     The budget starts with the size that the server tells. It follows the server's hits in both
//     directions, and a smaller one is undone if the server samples more slowly with it.
//  3. When the residents outgrow the budget, the smallest are evicted. Waiting
//     conversations are admitted in the order of their rank, when they fit with some tokens to
//     spare. A member without residents admits any conversation, and each member admits an urgent one.
//  4. A conversation frees its tokens when it ends, and the tokens of the old prefix when it folds. If its
//     tool takes long and another conversation needs the tokens, it is evicted.
//  5. The waiting conversation with the most work left has the highest rank. That work is estimated from
//     the task's other conversations and its last epoch. Age raises the rank, so none starves.
//  6. A conversation goes to the member that has seen the longest prefix of it in its task. It
//     moves only if another member is much less busy, or so much emptier that its next reply
//     saves more time there than computing the prefix again costs.
//  7. A retry goes to another member, if another one is up.
//  8. While updates of the weights interrupt conversations, a member admits no more new ones than keep its GPU busy.
//
// A conversation:
//
//	c := p.Begin(task)
//	defer c.End()
//	for more {
//		m, err := c.Acquire(ctx, pool.Request[S]{Prompt: prompt, Max: 1000})
//		if err != nil {
//			return err
//		}
//		c.Release(send(m.Server))
//	}
//
// Each call that changes the pool goes through Pool.change, which then starts all requests that can start.
// Read conversation.go first, then placement.go (which member), cache.go (who fits) and rank.go (who is first).
// capacity.go finds the budget, from what hits.go and rate.go observe.
//
// The command in ../matrix measures the pool beside a plain loop. Run it after each change of a rule or a constant.
//
// The work for a request grows with its new tokens and the number of members, and with the logarithm of the
// number of conversations. A member searches its keys for a waiting request again only after they have changed
// (search.go), and only members that have seen a task are asked for its prefixes. The package does no IO and
// starts no goroutine. Its user gives it a clock, and says which members are up.
package pool
