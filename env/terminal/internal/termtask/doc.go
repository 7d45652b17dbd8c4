// Package termtask reads terminal tasks, prepares their sandboxes and verifies them.
//
//	kind             read from                    the score
//	Row              prompt, setup, test          1 if test ends with the code 0
//	Harbor           a folder with task.toml      reward.json or reward.txt, which tests/test.sh writes
//	TerminalBench    a folder with task.yaml      1 if pytest's summary after run-tests.sh has no failure
//	SWE              FAIL_TO_PASS, PASS_TO_PASS   1 if all of these pass
//
// Invariants:
//
//  1. [Read] runs nothing. It refuses by name what it does not know and what a sandbox cannot give.
//  2. Tests and the reference solution are in no sandbox while the model acts.
//  3. Before a task is played, a trial without the model runs its verifier. The reference must get 1. Without a
//     reference, an untouched sandbox must get a verdict. Nothing is concluded from the output.
//  4. After that trial the model is the cause if a verifier gives no verdict, and the score is 0. An error
//     is never a score.
//  5. The verifier runs among all files and processes of the model, as in the task's own harness. If the model has
//     changed the test runner and the reference has not, it also runs with the runner put back. The lower score
//     counts, with a note. [Runner].Keep decides in place of this rule.
//  6. Of a repository, the changes reach a new sandbox, and a note lists those that do not. The model sees one commit.
//  7. A reward becomes 0 if a second, watched run proves that it is owed to the model's Python: that skips tests, ends
//     their runner, reads their frames or their text, replaces their functions, or gives them an object that equals
//     everything. What the reference does too is no hack. Without a reference in Python, neither is what the task may
//     ask for. The first run is never watched.
//     A line in the model's Python files does the watching. If the first output had no sign of the hack, a new
//     sandbox with only those files must show it too.
//  8. The job waits for a site that is down if the setup or the trial needs it. After the model has acted, it waits
//     for a file that the trial downloaded. For another file, the task must use the site or sandbox.hosts must have
//     its exact name, and its start page must be down too.
//
// Comments name the files whose behaviour is copied. The versions are the PyPI packages harbor 0.32.0,
// terminal-bench 0.2.18, swebench 4.1.0 and swesmith 0.0.9, and commit 242429c of SWE-Gym/SWE-Bench-Fork.
// The tests compare the parsers with the verdicts of swebench 5.0.2, harbor 0.26.0 and terminal-bench 0.2.18: see
// testdata/README.md.
//
// # The test runner
//
// The runner is found in the text of the verifier's shell scripts:
//
//   - bash, sh and env, and the interpreters, test programs and standard utilities that the scripts name, at each
//     place of the PATH and behind their links;
//   - any other program outside the working folder that is given code of the tests;
//   - for Python, the standard library, pytest, uv, sitecustomize, .pth files with code, new plug-ins, modules that
//     hide the runner's own, and conftest.py and pytest's settings where pytest reads them;
//   - /etc/ld.so.preload, BASH_ENV, files outside the working folder that the scripts source, lines of profiles that
//     act on the verifier, and the settings of apt, curl, wget, pip and uv;
//   - the code of the tests, which only a process of the model can change.
//
// A program that the image lacks is no part of it, unless it is one with which verifiers install or run pytest.
// Nor is a new program behind the image's own in the PATH, or the standard library of another Python.
// Without a reference, a file that the prompt names is left alone, unless it is a well-known interpreter or runner.
//
// Code of the model that the tests import or run is inside the verifier, and can deceive it in other ways than in rule
// 7. So can the functions of the model's shell, if a task of Terminal-Bench runs its tests there.
//
//	task, err := termtask.Read(t)
//	box, err := runner.Start(ctx, task)
//	defer box.Close()
//	// the model acts
//	verdict, err := runner.Verify(ctx, task, box)
package termtask
