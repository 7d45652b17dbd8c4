package termtask

import (
	"context"
	"strings"

	"focus/internal/sandbox"
)

// readShared reads the columns that simple rows and SWE rows share.
func (t *Task) readShared(c *columns) {
	t.Image.Ref = strings.TrimSpace(c.text("image"))
	t.dir = strings.TrimSpace(c.text("workdir"))
	t.testTimeout = c.seconds("test_timeout", t.testTimeout)
	if setup := c.script("setup"); setup != "" {
		t.setUpScript = setup
		t.setUp = func(ctx context.Context, box *sandbox.Box) error {
			_, err := mustRun(ctx, box, "setup", bash(setup, setUpTimeout))
			return err
		}
	}
}

func (t *Task) readRow(c *columns) error {
	t.Kind = Row
	t.readShared(c)
	if c.has("expected_output_json") {
		return unsupported("rows of R2E-Gym")
	}
	if solution := c.script("solution"); solution != "" {
		t.Solution = solution
		t.solve = func(ctx context.Context, box *sandbox.Box) error {
			// The exit code of the reference solution does not matter. The test says whether it has solved the task.
			_, err := box.Run(ctx, bash(solution, t.solveTimeout()))
			return err
		}
	}
	if test := c.script("test"); test != "" {
		t.testScript = test
		t.test = func(ctx context.Context, box *sandbox.Box) (report, error) {
			r, err := t.runTests(ctx, box, bash(test, t.testTimeout))
			// A test that reaches its time limit has a Reason, and scores 0 whatever its exit code is.
			r.Score = scoreOf(r.code == 0)
			return r, err
		}
	}
	return nil
}
