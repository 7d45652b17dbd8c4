// Package codetests has the reward tests. It runs the code of a reply in a sandbox, against the tests of its row.
//
// Invariants:
//
//  1. For cases, the sandbox of the reply gets its code and the input of one case at a time, never a right
//     output. The output of a program is compared here, and the result of a function in a second sandbox, which
//     runs the checker (checker.py). Only copies of plain data pass between the two; see plain.py.
//  2. Tests that are Python run in one process with the reply (together.py), so objects, mocks and files work as
//     in their data sets. No protection raises the verdict of that run.
//  3. A reply that passes there by a trick gets 0, and its row names the protection. guard.py looks for tricks in
//     that process. Tests that need only calls run again in the checker, where the reply cannot reach them.
//     A reply that may read frames runs again with the frames of the tests hidden.
//     A protection does not act on a row whose reference solution sets it off too.
//  4. All that the reply can cause fails a test: an error, an exit, a limit, the end of its sandbox. A
//     sandbox or a Python that does not start, a missing package, and tests that cannot run are a failure and never a score.
//  5. Each case has a new process and its own time. Other tests share both, until the process ends.
//     Time is counted as in package sandbox, so load changes no score.
//  6. Under Landlock, the row of a reply that fails names what it was refused. If the row can be the cause of
//     that, there is no score; see refusal.go.
//
// It does not stop a reply that searches the heap of its process for the tests, if the reference cannot pass
// them in the checker either, or if the reply disguises both its search and its failure in the checker.
//
// Rows are read by package codetask. The comments compare our rules with these checkers:
//
//	APPS            github.com/hendrycks/apps at 70f5c9be, eval/testing_util.py
//	LiveCodeBench   github.com/LiveCodeBench/LiveCodeBench at 16de2a1e, lcb_runner/evaluation/testing_util.py
//	HumanEval       github.com/openai/human-eval at 12d15a03, human_eval/execution.py
//	BigCodeBench    bigcodebench 0.2.5 on PyPI, bigcodebench/eval/__init__.py
//	KodCode         github.com/KodCode-AI/kodcode at 1d3515ba
package codetests
