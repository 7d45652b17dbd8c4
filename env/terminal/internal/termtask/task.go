package termtask

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"time"

	"github.com/zeebo/xxh3"

	"focus/internal/sandbox"
	"focus/internal/task/taskfolder"
	"focus/rollout"
)

// Kind is the format of a task.
type Kind string

// These are the formats of terminal tasks.
const (
	Row           Kind = "row"
	Harbor        Kind = "harbor"
	TerminalBench Kind = "terminal-bench"
	SWE           Kind = "swe"
)

// Image names an image, or says how to build it. The zero value is the job's image.
type Image struct {
	Ref string
	// Dockerfile is a path in Context. Args are NAME=value.
	Context            fs.FS
	Dockerfile, Target string
	Args               []string
	// guessed says that the row names no image, and Ref is where its data set publishes one. An image that the job
	// names takes precedence.
	guessed bool
}

// networkPolicy narrows what sandbox.downloads allows. The zero value does not narrow it.
type networkPolicy struct {
	// restricted says that only the listed hosts are allowed. The list may be empty.
	restricted bool
	// hosts are in lower case, without a port or a dot at the end. Each is an exact name, an IP address, a CIDR range,
	// or a pattern such as *.example.com, which matches all names below example.com, at any depth, but not that name.
	hosts []string
}

// Task is a terminal task. It is immutable.
type Task struct {
	Kind Kind
	// AgentTime is the task's limit for a whole rollout, or 0.
	AgentTime time.Duration
	Limits    sandbox.Limits
	Image     Image
	// Solution is the text of the reference solution, for a judge. The model must not see it.
	Solution string
	// Warnings are about the form of the task, such as a key that is ignored. A job prints equal warnings once.
	Warnings []string
	// RewardKey names the reward among several numbers of a reward.json, or is "mean". The job sets it before the first
	// use.
	RewardKey string

	// key is the hash of the task's row, so it is the same for tasks with the same row.
	key    xxh3.Uint128
	id     rollout.TaskID
	prompt string
	// files is the folder of the task, or nil for a task that is only a row. testScript is the column `test` of a
	// simple row.
	files      fs.FS
	testScript string
	// setUpScript is the column `setup` of a row.
	setUpScript string
	container
	testTimeout time.Duration
	// testEnv has the variables that only the verifier gets.
	testEnv []string
	// network is the network access that the task allows its setup, the model (and the reference solution), and the
	// verifier.
	network struct{ setUp, agent, verifier networkPolicy }

	// Each of the following functions can be nil.

	// setUp prepares every new sandbox, including the verifier's.
	setUp func(context.Context, *sandbox.Box) error
	// hideSolution runs after setUp in the sandbox of the model, and removes what would give the solution away.
	hideSolution func(context.Context, *sandbox.Box) error
	// solve plays the reference solution.
	solve func(context.Context, *sandbox.Box) error
	// test runs the verifier.
	test func(context.Context, *sandbox.Box) (report, error)
	// copySources copies the model's work into new sandboxes, verifies it there, and returns the report that counts.
	// Without it, the verifier runs in the model's sandbox.
	copySources func(ctx context.Context, model *sandbox.Box, test copyTester) (report, error)

	// sameShell says that the tests run in the model's shell, so they see its folder and variables.
	sameShell bool

	// rented says that the task is read for sandbox.harbor. The field environment is then set for a task of Harbor, and
	// the field verifier if its tests run in a sandbox of their own.
	rented      bool
	environment *sandbox.Environment
	verifier    *verifierTask
}

// Scored reports whether the task has a verifier.
func (t *Task) Scored() bool { return t.test != nil }

// Read parses the row of a task as a terminal task.
func Read(from rollout.Task) (*Task, error) { return new(Task).read(from) }

func (t *Task) read(from rollout.Task) (*Task, error) {
	t.key = xxh3.Hash128(from.Row)
	t.id = from.ID
	t.testTimeout = 10 * time.Minute
	for _, m := range from.Messages {
		t.prompt += m.Content + "\n"
	}
	c := columnsOf(from.Row)
	var err error
	switch {
	case c.has(taskfolder.Column):
		err = t.readFolder(c.decoded(taskfolder.Column).Raw)
	case c.has("FAIL_TO_PASS"):
		err = t.readSWE(c)
	default:
		err = t.readRow(c)
	}
	// A column of the wrong type is reported first, because it can be the cause of the other error.
	if err := cmp.Or(c.err, err); err != nil {
		return nil, err
	}
	if t.dir != "" && !path.IsAbs(t.dir) {
		return nil, fmt.Errorf("the working folder %q is no absolute path", t.dir)
	}
	return t, nil
}

func (t *Task) readFolder(column string) error {
	files, err := taskfolder.Open(column)
	if err != nil {
		return err
	}
	t.files = files
	if taskfolder.Has(files, taskfolder.HarborFile) {
		return t.readHarbor(files)
	}
	return t.readTerminalBench(files)
}

func needsRented(what string) error { return unsupported(what + " without sandbox.harbor") }

func unsupported(what string) error { return errors.New("focus does not support " + what) }
