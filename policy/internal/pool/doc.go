// Package pool decides which server gets a request, and when. It schedules conversations: a conversation
// holds its tokens in a server's KV cache also while its tool runs, which the server's gauge does not show.
//
// Invariants:
//
//  1. A member gets a request only while it is up and has fewer than its limit, and the pool has
//     fewer than its own. The limit follows the load that the server reports. Other requests wait
//     here, where no time limit runs. No request waits while no member is up.
//  2. Only a resident of a member sends requests to it. Its prompt, and the reply and observation
//     that it expects, count against the member's cache; a prefix that residents share counts once.
//     The size of the cache is what the server tells, or less if residents miss their own prefixes.
//  3. When the residents outgrow the cache, those with the lowest rank give way and wait. Waiting
//     conversations become residents in the order of their rank, when they fit with some room to
//     spare. A member without residents takes any conversation.
//  4. A conversation frees its room when it ends, and that of the old prefix when it folds. If its
//     tool takes long and another conversation needs the room, it gives way.
//  5. The rank is first the wave in which the task began. A new wave starts when an eighth of the
//     live conversations have ended, so none starves. Within a wave, long conversations come first,
//     and those whose siblings have ended come last. If tools are so slow that no room is kept
//     for them, requests are served in their order.
//  6. A conversation goes to the member that has seen the longest prefix of it in its task. It
//     moves only if another member is much less busy, or so much emptier that its next reply
//     saves more time there than computing the prefix again costs.
//  7. A retry goes to another member, if another one is up.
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
// The work for a request grows with its new tokens and the number of members, and with the logarithm of the
// number of conversations. The package does no IO and starts no goroutine. Its user gives it a clock, and
// says which members are up.
package pool
