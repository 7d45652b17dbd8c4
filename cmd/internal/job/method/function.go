package method

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"focus/env/python"
	"focus/internal/fault/notice"
	"focus/policy"
	modules "focus/python"
)

// Job has what the Python context managers, searches, estimators and value models of one job share.
type Job struct {
	Python *python.Host
	Seed   int64
	// Policy must be set before the checks at the start, which ask whether the policy can score tokens.
	Policy policy.Policy
	// Notice receives the messages for the user before the job starts, and the warnings if Warnings is nil.
	Notice   io.Writer
	Warnings *notice.Channel
	// Reuses says that the job reuses another run, which may have all replies, so no model server has to be up.
	Reuses bool
	// ReusesDecisions says that the reused run may also have all results of the user's functions, so no service that
	// these functions call has to be up.
	ReusesDecisions bool

	// steering has the SHA-256 of each Python file that can change the policy's prompts. That excludes estimators.
	steering map[string]string
	// steerers are the loaded context managers, searches and value models.
	steerers []*function
	closers  []func() error
	sessions atomic.Int64
}

// ChangedSince returns the Python files that can change the policy's prompts and whose SHA-256 differs from the one in
// code, which comes from an earlier run.
func (j *Job) ChangedSince(code map[string]string) []string {
	files := slices.Sorted(maps.Keys(j.steering))
	return slices.DeleteFunc(files, func(file string) bool { return code[file] == "" || code[file] == j.steering[file] })
}

// Close closes the clients and stops the goroutines that the job's Python methods have started.
func (j *Job) Close() (err error) {
	for _, end := range j.closers {
		err = errors.Join(err, end())
	}
	return err
}

// Config has the keys of each method.
type Config struct {
	// Path is your Python file, or an installed module. Required.
	Path string `yaml:"path"`
	// Name is the function, class or object of the file. Default: the function with the usual name, or else the one class
	// that has it as a method.
	Name string `yaml:"name"`
	// Args are passed by name to the function, or to the class.
	Args map[string]any `yaml:"args"`

	// apart configures Python workers that run only this method. See [python.MethodConfig].
	apart python.Config
	// writtenLimit is the time limit of one call as the job file gives it, or 0 if the default applies.
	writtenLimit time.Duration
}

// Validate returns an error if there is no path.
func (c Config) Validate() error {
	if c.Path == "" {
		return errors.New("path: is missing: name your Python file")
	}
	return nil
}

// function is a user's context manager, search, estimator or value model that is loaded in the Python workers.
type function struct {
	job           *Job
	code          *python.Method
	section, path string
	// version is a hash of the user's code and its arguments. Unlike the path, it is the same on all machines.
	version string
	// workers is the number of Python workers among which a call can go to any. It is 0 if each call goes to the worker
	// of its task.
	workers int
	// hasLargeData says that the user's object is too large to check after each call, so only [Job.Verify] is sure to
	// find a change to it.
	hasLargeData atomic.Bool
}

// loadedCode is the part of each method's description that has the SHA-256 of the user's files, by their paths.
type loadedCode struct{ Code map[string]string }

// load loads the Python file that a section of the job names, such as `context`. It decodes the worker's description of
// the file into about.
func (j *Job) load(ctx context.Context, section string, c Config, about any) (*function, error) {
	code, said, err := j.Python.Method(ctx, python.MethodConfig{Section: section, Path: c.Path, Name: c.Name, Args: c.Args, Modules: ModuleTexts(), Apart: c.apart, WrittenLimit: c.writtenLimit})
	if err != nil {
		return nil, err
	}
	var own loadedCode
	if err := errors.Join(json.Unmarshal(said, &own), json.Unmarshal(said, about)); err != nil {
		return nil, fmt.Errorf("read what %s defines: %w", c.Path, err)
	}
	version, err := json.Marshal([]any{section, own.Code, c.Name, c.Args})
	f := &function{job: j, code: code, section: section, path: c.Path, version: digestOf(version), workers: c.apart.Workers}
	if section != "credit" {
		j.steerers = append(j.steerers, f)
		if j.steering == nil {
			j.steering = map[string]string{}
		}
		maps.Copy(j.steering, own.Code)
	}
	return f, err
}

// ModuleTexts returns the modules of focus_rollouts that a job's files can import, by name.
func ModuleTexts() map[string]string {
	// Nothing here can fail: the files are part of the program.
	paths, _ := fs.Glob(modules.Modules, "*/*.py")
	inner, _ := fs.Glob(modules.Modules, "*/*/*.py")
	texts := map[string]string{}
	for _, path := range slices.Concat(paths, inner) {
		text, _ := modules.Modules.ReadFile(path)
		texts[strings.ReplaceAll(strings.TrimSuffix(path, ".py"), "/", ".")] = string(text)
	}
	return texts
}

// digestOf returns a short hash of some texts. No text may contain a zero byte.
func digestOf(parts ...[]byte) string {
	h := sha256.New()
	for _, part := range parts {
		h.Write(part)
		h.Write([]byte{0})
	}
	return hex.EncodeToString(h.Sum(nil)[:12])
}

// say prints a line at the start of the job that tells the user how their code is run.
func (f *function) say(text string) {
	if f.job.Notice != nil {
		_, _ = fmt.Fprintf(f.job.Notice, "%s %s: %s\n", f.section, f.path, text) // a job runs on even if nobody reads its notices
	}
}

// warn warns the user about their Python file. Each text is shown once per job.
func (f *function) warn(code notice.Code, text string) {
	f.job.warnings().WarnEach(code, fmt.Sprintf("%s %s: %s", f.section, f.path, text))
}

// badValue is the error for a value that the user's code has returned or passed and that focus cannot use. It wraps no
// error, because the agent would take a wrapped refusal of the chat template for a fault of the model, and score the
// rollout.
type badValue struct{ section, text string }

// badValueAt returns a [badValue] that names a line of the user's code.
func (f *function) badValueAt(line string, why error) error {
	return badValue{f.section, fmt.Sprintf("%s: %v", line, why)}
}

func (e badValue) Error() string { return e.text }

// Cause implements the cause of a [rollout.Failure].
func (e badValue) Cause() string { return e.section + "_bad_result" }

// Temporary returns false, because on a retry the user's code would get the same input and fail again.
func (badValue) Temporary() bool { return false }

// warnOfChanges warns about values in the user's `state` that the next call gets back with another type.
func (f *function) warnOfChanges(changes []string) {
	for _, text := range changes {
		f.warn(notice.StateValues, text)
	}
}

func (j *Job) warnings() *notice.Channel { return j.Warnings.Or(j.Notice) }
