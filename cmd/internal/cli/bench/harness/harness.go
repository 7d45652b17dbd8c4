package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"focus/bench/jobs"
	"focus/cmd/internal/cli/bench"
	"focus/cmd/internal/job"
	"focus/policy/tinylm"
)

// FakeServerCommand is the command of focus that starts a fake server.
const FakeServerCommand = "fake-server"

// Config has the flags of focus bench that all parts use.
type Config struct {
	// Program is the path of focus.
	Program string
	// Parts and Peers are the names in --only and --peers.
	Parts, Peers []string
	// Pythons are the interpreters in which the packages of the peers are looked for, after that of focus.
	Pythons []string
	// Scale multiplies the tasks of each job, and the caches of simulated GPUs.
	Scale float64
	// Set overrides keys of the jobs of focus.
	Set []string
	// Progress gets a line for each run.
	Progress io.Writer
}

// StartFakeServer starts a fake server in a process of its own. The arguments are those of fake.Main.
func (c Config) StartFakeServer(ctx context.Context, args ...string) (*bench.Process, error) {
	return bench.StartProcess(ctx, c.Program, append([]string{FakeServerCommand}, args...)...)
}

// Harness plays jobs in a temporary folder that has the files of package bench/jobs.
type Harness struct {
	Config
	Dir string
	// Python is the interpreter for the workers of focus.
	Python string
}

// New creates the folder. Call Close to remove it.
func New(c Config, python string) (*Harness, error) {
	dir, err := os.MkdirTemp("", "focus-bench-")
	if err != nil {
		return nil, err
	}
	h := &Harness{Config: c, Dir: dir, Python: python}
	if err := os.CopyFS(dir, jobs.Files); err != nil {
		return nil, errors.Join(err, h.Close())
	}
	return h, nil
}

// Close removes the folder.
func (h *Harness) Close() error { return os.RemoveAll(h.Dir) }

// WriteEmbeddedModel writes the small model that focus embeds, and returns its folder.
func (h *Harness) WriteEmbeddedModel() (string, error) {
	dir := filepath.Join(h.Dir, "model")
	return dir, os.CopyFS(dir, tinylm.Bundled())
}

// taskFile is where focus and the Python peers read their tasks.
const taskFile = "tasks.jsonl"

// WriteTasks replaces the task file by one with n rows. row returns the JSON of a row.
func (h *Harness) WriteTasks(n int, row func(task int) string) error {
	var text []byte
	for task := range n {
		text = fmt.Appendln(text, row(task))
	}
	return os.WriteFile(filepath.Join(h.Dir, taskFile), text, 0o666)
}

// Job is one run of focus on the task file.
type Job struct {
	// File is a job file of bench/jobs, and Out the folder of the run.
	File, Out string
	// Keys are set before those of [Config].Set, so that the user's win.
	Keys []string
	// Tasks is the number of rows in the task file.
	Tasks int
}

// RunFocus plays a job. It runs focus with the environment and the measurements that the command asks for.
func (h *Harness) RunFocus(ctx context.Context, j Job, c Command) (job.Summary, Usage, error) {
	c.Program = h.Program
	c.Dir = h.Dir
	c.Args = []string{"run", j.File, "--out", j.Out, "--quiet", "--json"}
	common := []string{"tasks=" + taskFile, fmt.Sprintf("python.interpreter=%q", h.Python)}
	for _, key := range slices.Concat(common, j.Keys, h.Set) {
		c.Args = append(c.Args, "--set", key)
	}
	var sum job.Summary
	usage, err := c.Run(ctx, &sum)
	if err != nil {
		return sum, usage, err
	}
	if sum.Groups != j.Tasks || sum.WithScore() != sum.Finished {
		return sum, usage, fmt.Errorf("%d of %d tasks were played, and %d of %d rollouts have a reward; stops: %v",
			sum.Groups, j.Tasks, sum.WithScore(), sum.Finished, sum.Stops)
	}
	return sum, usage, nil
}

// Scaled returns a count times a factor, but at least 1.
func Scaled(n int, factor float64) int { return max(1, int(math.Round(float64(n)*factor))) }

// Notes say what a report has left out, and how to get it.
type Notes []string

// Add appends a note.
func (n *Notes) Add(format string, args ...any) { *n = append(*n, fmt.Sprintf(format, args...)) }

// Text returns the notes for a person.
func (n Notes) Text() string {
	var b strings.Builder
	for _, note := range n {
		b.WriteString("note: " + note + "\n\n")
	}
	return b.String()
}
