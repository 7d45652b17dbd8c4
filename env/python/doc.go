// Package python runs rewards and environments that are written in Python, in worker
// processes with the user's own interpreter. The user's files run unchanged.
//
// Invariants:
//
//  1. What broke is never a score. An [Error] says which line of the user's file to look at.
//  2. A call has a time limit, and a worker that does not keep it is killed. A call during
//     which two workers ended is never sent again.
//  3. A worker that ends costs only its own sessions, whose errors are temporary. They are
//     also innocent, except for that of the call that ended the worker. Its other calls go to
//     another worker.
//  4. The sessions of a task are in the same worker. They are dealt out to all workers only if the job or the
//     class allows it, no reward reads them, and no rollout branches.
//  5. Random numbers belong to a session or to a sample. So results do not depend on which
//     worker answers, or on how many calls run at the same time.
//  6. No worker outlives focus, and neither does a program that a worker started, unless it
//     left the process group of the worker.
//  7. An outage, a missing import or a missing name in a tool is never shown to the model, and never its fault.
//  8. Code that is not async runs in the main thread, unless the job asks for threads.
//  9. A call that ends its worker, or leaves it without memory, is to blame only if it does so again in a
//     new worker that plays nothing else. Otherwise the worker is replaced, and the error is innocent.
//  10. Unless the job or the class vouches for copies, an answer of a copied session counts only while the
//     environment has touched nothing outside its objects in that worker. After that, the session gets a new
//     object and replays its history, and so does each later fork.
//  11. Each object is released once, unless its worker is killed.
//  12. With [Host].Caller, a path such as object:score runs in the process that has started focus. That
//     worker is never killed, and no call is to blame for the end of its connection.
//  13. If [Host].Trainer has a number of `ranks`, each is such a worker for rewards and environments. All
//     their calls for one group go to the same rank.
//
// Example:
//
//	h := python.New(python.Config{Interpreter: ".venv/bin/python"})
//	defer h.Close()
//	r, err := h.Reward(ctx, python.RewardConfig{Path: "score.py"})
//	scores := r.Score(ctx, samples)
//
// Global variables of the user's files live as long as their worker, and each worker has its
// own. A file that has changed since the start is not imported: the error stops the job.
//
// The workers run focus_worker, which is part of the program. wire.md describes what they
// exchange with focus.
package python
