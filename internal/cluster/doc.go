// Package cluster plays a job on many machines. The [Owner] stands where the engine does on one machine:
// it takes tasks from the job's feed and gives groups to its sink. [Work] runs the engine, with a feed and
// a sink over the queue.
//
// The way of a task: the owner offers a ticket with its key. JetStream leases the ticket to a worker with
// room, which asks the owner for the task, plays it, delivers the group and finishes the ticket.
//
// Invariants:
//
//  1. A lease is a hint. The first group of a task is written, and the manifest is the commit.
//  2. A task that no worker has is offered again and again, so the queue may lose anything.
//  3. The owner takes no group from a worker that has joined another process, or has missed a pause.
//  4. The owner has one group in memory at a time.
//  5. A task is only called failed after workers have died that played nothing else.
//  6. Every call may be repeated.
package cluster
