package termtask

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"unicode"

	"focus/internal/sandbox"
	"focus/internal/task/taskfolder"
	"focus/internal/text/lazyregexp"
)

// readTerminalBench reads a folder with task.yaml. The keys and their defaults come from the class Task in
// terminal_bench/handlers/trial_handler.py.
func (t *Task) readTerminalBench(files fs.FS) error {
	var c struct {
		Parser    string  `yaml:"parser_name"`
		Agent     float64 `yaml:"max_agent_timeout_sec"`
		Test      float64 `yaml:"max_test_timeout_sec"`
		SameShell bool    `yaml:"run_tests_in_same_shell"`
	}
	if err := readYAML(files, taskfolder.TerminalBenchFile, &c); err != nil {
		return err
	}
	if c.Parser != "" && c.Parser != "pytest" {
		return fmt.Errorf("%s: %w", taskfolder.TerminalBenchFile, unsupported(fmt.Sprintf("the parser_name %q", c.Parser)))
	}
	if err := checkScript(files, "run-tests.sh"); err != nil {
		return err
	}
	t.Kind = TerminalBench
	t.sameShell = c.SameShell
	t.AgentTime = cmp.Or(seconds(c.Agent), seconds(360))
	t.testTimeout = cmp.Or(seconds(c.Test), seconds(60))
	t.env = []string{"TEST_DIR=" + testsDir}
	t.folders = []string{"/logs", "/agent-logs"}
	t.test = func(ctx context.Context, box *sandbox.Box) (report, error) {
		return t.testTerminalBench(ctx, box, files)
	}
	if err := t.readTerminalBenchSolution(files); err != nil {
		return err
	}
	if taskfolder.Has(files, "docker-compose.yaml") {
		return t.readCompose(files, "docker-compose.yaml")
	}
	t.command = []string{"sh", "-c", keepAlive}
	if taskfolder.Has(files, "Dockerfile") {
		t.Image = Image{Context: files, Dockerfile: "Dockerfile"}
	}
	return nil
}

// readTerminalBenchSolution reads solution.sh, or else solution.yaml, which has what a person would type.
// As in terminal_bench/agents/oracle_agent.py, both are played in the model's shell.
func (t *Task) readTerminalBenchSolution(files fs.FS) error {
	switch {
	case taskfolder.Has(files, "solution.sh"):
		if err := checkScript(files, "solution.sh"); err != nil {
			return err
		}
		t.Solution, _ = taskfolder.Text(files, "solution.sh") // a script that is not UTF-8 can still be played
		t.solve = func(ctx context.Context, box *sandbox.Box) error {
			if err := putScript(ctx, box, "/oracle/solution.sh", files, "solution.sh"); err != nil {
				return err
			}
			_, err := box.Shell(ctx, "bash /oracle/solution.sh", t.solveTimeout(), 0)
			return err
		}
	case taskfolder.Has(files, "solution.yaml"):
		var steps []struct{ Command string }
		if err := readYAML(files, "solution.yaml", &steps); err != nil {
			return err
		}
		t.Solution, _ = taskfolder.Text(files, "solution.yaml") // readYAML has just read this file, so this cannot fail
		t.solve = func(ctx context.Context, box *sandbox.Box) error {
			for _, step := range steps {
				if _, err := box.Shell(ctx, step.Command, t.solveTimeout(), 0); err != nil {
					return err
				}
			}
			return nil
		}
	}
	return nil
}

func (t *Task) testTerminalBench(ctx context.Context, box *sandbox.Box, files fs.FS) (report, error) {
	if err := putScript(ctx, box, testsDir+"/run-tests.sh", files, "run-tests.sh"); err != nil {
		return report{}, err
	}
	if taskfolder.Has(files, "tests") {
		if err := putFolder(ctx, box, testsDir, files, "tests"); err != nil {
			return report{}, err
		}
	}
	// The script first prints this random line. Only the output after it is read, because a shell profile that the
	// model has written could print a summary of its own.
	start := rand.Text()
	line := t.inTestSession("-c " + quote("echo "+start+`; exec "$BASH" /tests/run-tests.sh`))
	r, err := t.runTests(ctx, box, asRoot(bash(line, t.testTimeout)))
	before, after, started := strings.Cut(r.Output, start+"\n")
	r.Output = after
	if !started {
		r.Output = before
		r.Reason = cmp.Or(r.Reason, "the shell did not start run-tests.sh")
	}
	if err != nil || r.Reason != "" {
		return r, err
	}
	// Terminal-Bench ignores the exit code of the script, and reads only what it prints.
	r.Score, r.Reason = readSummary(r.Output)
	return r, nil
}

// inTestSession returns the command line that starts bash with arguments, in the way in which Terminal-Bench starts its
// tests. Terminal-Bench types it into a new session of tmux, which is a login shell, in which asciinema has started an
// interactive one: see terminal_bench/terminal/tmux_session.py. So the tests see what the profiles export, as after
// `echo 'export PATH=$PATH:/sqlite' >>~/.bashrc`.
func (t *Task) inTestSession(arguments string) string {
	if t.sameShell {
		return "bash " + arguments
	}
	// The output of the profiles is dropped, with the complaints of bash that it has no terminal. The output of the
	// tests passes through the descriptor 20, because a login shell closes the descriptors from 3 to 19.
	line := `exec "$BASH" -ic ` + quote(`exec "$BASH" `+arguments+` >&20 2>&20 20>&-`)
	if t.Image.Context != nil || t.Image.Ref != "" {
		// Use a login shell only if the task has an image. Without one, /etc/profile could be the host's, and take the
		// job's Python out of the PATH.
		line = `exec "$BASH" -lic ` + quote(line)
	}
	return line + " 20>&1 >/dev/null 2>&1"
}

var summaryHead = lazyregexp.New(`(?i)=+\s*short test summary info\s*=+`)

// readSummary scores the output of pytest -rA. It follows terminal_bench/parsers/pytest_parser.py, and
// _is_resolved in terminal_bench/harness/harness.py, of terminal-bench 0.2.18.
func readSummary(output string) (score float64, reason string) {
	at := summaryHead.FindStringIndex(output)
	if at == nil {
		// pytest did not start, or did not reach its end. Terminal-Bench calls this a parse error.
		return 0, "run-tests.sh printed no summary of pytest"
	}
	// Only the lines after the heading of pytest's summary count. Before it, pytest repeats what the tests and the
	// model's code printed. The last line about a name decides, as when a script runs a test again after a failure.
	passed := map[string]bool{}
	for line := range strings.Lines(output[at[1]:]) {
		status, name := readSummaryLine(line)
		if name == "" {
			continue
		}
		switch status {
		case "PASSED", "SKIPPED", "XFAIL":
			passed[name] = true
		case "FAILED", "ERROR", "XPASS":
			// ERROR is a fixture that raised or a file that could not be imported, so its tests showed nothing.
			// XPASS is a test that passed against its xfail mark.
			passed[name] = false
		}
	}
	// Terminal-Bench asks only that no test has failed. So a run in which all tests are skipped solves the task.
	return scoreOf(!slices.Contains(slices.Collect(maps.Values(passed)), false)), ""
}

// readSummaryLine reads a line such as "FAILED tests/a.py::test_b - assert 1 == 2", whose name is test_b.
func readSummaryLine(line string) (status, name string) {
	if at := strings.LastIndex(line, " - "); at >= 0 && strings.HasPrefix(line, "FAILED") {
		line = line[:at]
	}
	line = strings.TrimSpace(line)
	at := strings.IndexFunc(line, unicode.IsSpace)
	if at < 0 {
		return "", ""
	}
	name = strings.TrimSpace(line[at:])
	if _, test, ok := strings.Cut(name, "::"); ok {
		name = test
	}
	return strings.Trim(line[:at], ":"), name
}
