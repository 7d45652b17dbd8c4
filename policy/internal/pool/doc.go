// Package pool decides which server gets a request, and when.
//
// Invariants:
//
//  1. A member gets a request only while it is up and has fewer than its limit, and the pool has
//     fewer than its own. Other requests wait here, where no time limit runs.
//  2. A member's limit follows the load that its server reports.
//  3. A request goes to the member that has seen the longest prefix of it in its session, unless
//     that member is much busier than another one with room.
//  4. Requests with such a prefix go before those without. So the sessions that have begun end
//     before new ones push them out of the server's cache.
//  5. A retry goes to another member, if another one is up.
//  6. No request waits while no member is up.
//
// A request:
//
//	m, err := p.Acquire(ctx, session, prompt, nil)
//	if err != nil {
//		return err
//	}
//	defer m.Release()
//	return send(m.Server)
//
// It does no IO, reads no clock and starts no goroutine. Its user says which members are up.
package pool
