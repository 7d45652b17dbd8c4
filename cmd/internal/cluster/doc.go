// Package cluster plays a job on many machines. The [Owner] stands where the engine does on one machine:
// it takes tasks from the job's feed and gives groups to its sink. [Work] runs the engine, with a feed and
// a sink over the queue.
//
// For each task, the owner offers a ticket with its key. JetStream leases the ticket to a worker with
// a free slot, which asks the owner for the task, plays it, delivers the group and finishes the ticket.
//
// Invariants:
//
//  1. A lease is only a hint: two workers can play one task. The first group of a task is written, and the
//     manifest says which tasks are done.
//  2. A task that no worker has is offered again and again, so the queue may lose anything.
//  3. The owner takes no group from a worker that has joined another process, or has missed a pause.
//  4. The owner reads one group at a time. It keeps in memory only the groups that have a failure.
//  5. A task is only called failed after workers have died that played nothing else.
//  6. Every call may be repeated.
//  7. A task whose group has a failure is first played on other workers, because the machine may be the cause.
//     Then an [engine.Breaker] over the results of all workers decides, as on one machine, whether the group
//     is written or the job gives up. The job also gives up if tasks have ended well only on workers that are gone.
//  8. The owner only divides the servers among the workers. Their policies admit the requests.
//  9. The owner makes no sandbox. It asks a worker for each check of rows that needs one.
//  10. The owner takes a group only when it has all pictures of its rows.
//  11. What a worker keeps on its disk depends on its open tasks, and not on the age of the run.
package cluster
