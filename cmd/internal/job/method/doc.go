// Package method lets a user's Python file be a context manager, a search, an estimator or a value model. Each is an
// adapter to the Go interface of that name: Python only decides, and focus keeps the ids, the budgets and the log.
//
// Invariants:
//
//  1. One call of a user's function is a dialogue. The function stays suspended in its worker while focus gets what
//     it needs, so in an unbroken run each of its lines runs once.
//  2. A dialogue whose result was usable is logged, under the version of its code and all that it was given. If its
//     needs get the same answers again, the log gives its decisions and Python is not called. Another run
//     calls it again.
//  3. A function that the worker has lost runs again from its start, with the earlier answers. If it then decides
//     otherwise, nothing of the first attempt counts.
//  4. An exception, a hang and a result that cannot be used are failures with a file and a line, and never a reward.
//  5. A context manager is sent only the messages that are new in its branch. It returns an unchanged message as its
//     position, so that message keeps its ids and pictures.
//  6. A search plays whole rounds, and is sent only what each node adds to its parent. It gets rewards only if it
//     declares that, or else if its code names them.
//  7. A score of a sampled reply reads its own ids. Each score is logged under the version of its weights.
//
// The other side is in python/focus_worker/methods: loading.py, dialogue.py and one adapter for each section.
//
// New groups can wait while four searches have not reached their first call of t.expand.
package method
