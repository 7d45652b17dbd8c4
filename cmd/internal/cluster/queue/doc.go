// Package queue is all that focus asks of NATS: tickets with a lease, values of any size, and calls.
//
// Invariants:
//
//  1. No connection is made without a token or credentials, or to a server that does not ask for them.
//  2. A queue has at most one ticket of a key. JetStream leases it to one taker, and to another one
//     when the lease is not extended. A ticket can be lost, or be with two takers.
//  3. A parcel is read as it was packed, or not at all. Neither side holds more than one chunk of it.
//  4. Queues with different names share nothing.
//  5. On a cluster of three or more nodes, a queue goes on when one of them is lost.
//
// The package knows no task or group. Nothing in a queue has to survive the end of its server.
package queue
