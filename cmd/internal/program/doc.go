// Package program lets an agent program play the rollouts of a job. Each rollout opens a session of the
// gateway, starts the program with its address and key, and waits for the end of either.
//
// The program is a command on the host, a command in the sandbox of a terminal task, an async function in the
// Python workers, or whoever takes the rollout from a [RolloutQueue]. They differ only in how they start and end.
//
//  1. An end that the policy can cause is scored: any exit code or exception after the first request, the
//     time limit, and the limits of the session. A program that gives the reward and ends so without one gets 0.
//     Exit code 75, and a final error that proves an outage or a missing package, are no such end.
//     A rollout with a refused request has no score, however it ends, and is not tried again.
//  2. An end before the first request is a failure of the infrastructure. If that happens in three tasks
//     before any program has sent a request, the job stops.
//  3. On the host, a SIGKILL or SIGTERM that focus has not sent is a failure of the infrastructure too.
//  4. The time in which any model has a request is not the program's, nor is its wait for a CPU. A program that
//     gives up a request is played again from the log. The default time limit is an outage if other tasks hang too.
//  5. No process of a rollout outlives it, or the job. On the host, a supervisor of package child sees to that.
//  6. A rollout that has ended with a score is logged whole, so its program does not run again. With a context manager,
//     a rollout that has or is a branch is not: it is played again with the logged replies.
//  7. A rollout branches by a replay: the program starts again, gets the recorded replies, and so runs its tools again.
//     A sandbox starts with the files after the task's setup. On the host, only the requests are compared, and exactly.
//  8. In a sandbox, a turn is no branch point while a process runs that was not running at the first request.
//  9. At the branch point, each path of a sandbox must have the parent's hash. Only the home that focus has made for the
//     program is left out, which no task knows, and there only the files that no reply has named.
//  10. A branch that fails a check is dropped. It is logged and counted, has no score, and is not tried again.
//  11. A branch has the time that its parent had left. A logged branch is used only with the same run of its parent.
//  12. In a sandbox, git writes one date for all that a program does: the real time at which the tree's first program started.
//     A setup keeps the real times, and gets the parent's if it runs again for a branch.
//  13. Each scored rollout has an output, without secrets. It is in the log, and in no digest.
//  14. The pictures of a task are data URLs in its messages, and a command also gets them as files. A rollout in which
//     the policy has seen no picture is counted.
package program
