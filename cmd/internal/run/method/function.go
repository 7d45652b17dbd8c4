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

	modules "focus/dataset/python"
	"focus/env/python"
	"focus/internal/legacy"
	"focus/internal/notice"
	"focus/policy"
)

// Job is what the methods of one job share.
type Job struct {
	Python *python.Host
	Seed   int64
	// Policy is set before the rehearsals, which ask whether it can score.
	Policy policy.Policy
	// Legacy has the behaviours of earlier releases that the run keeps, so that it finds its decisions in its log.
	Legacy legacy.Behaviors
	// Notice gets lines and warnings before the start.
	Notice io.Writer
	// Reuses says that another run may have all replies, so no model has to be up.
	Reuses bool
	// ReusesDecisions says that it may have all decisions too, so no service that a method calls has to be up.
	ReusesDecisions bool

	// steering has the SHA-256 of each file that decides what the policy is asked.
	steering map[string]string
	// steerers are the functions in those files.
	steerers []*function
	closers  []func() error
	sessions atomic.Int64
}

// ChangedSince returns the files that decide what the policy is asked, and had another SHA-256 in an earlier run.
func (j *Job) ChangedSince(code map[string]string) []string {
	files := slices.Sorted(maps.Keys(j.steering))
	return slices.DeleteFunc(files, func(file string) bool { return code[file] == "" || code[file] == j.steering[file] })
}

// Close closes what the methods have opened.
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

	// apart is that of [python.MethodConfig].
	apart python.Config
	// writtenLimit is the limit of apart without its default.
	writtenLimit time.Duration
}

// Validate returns an error if there is no path.
func (c Config) Validate() error {
	if c.Path == "" {
		return errors.New("path: is missing: name your Python file")
	}
	return nil
}

// function is a loaded method.
type function struct {
	job           *Job
	code          *python.Method
	section, path string
	// version names the code with its arguments. It is the same on all machines, which the path is not.
	version string
	// workers counts those that any call can go to. It is 0 if each call goes to the worker of its task.
	workers int
	// hasLargeData says that only [Job.Verify] is sure to find a change of its object.
	hasLargeData atomic.Bool
}

// load loads the method of a section, and decodes what its adapter says about it.
func (j *Job) load(ctx context.Context, section string, c Config, about any) (*function, error) {
	code, said, err := j.Python.Method(ctx, python.MethodConfig{Section: section, Path: c.Path, Name: c.Name, Args: c.Args, Modules: ModuleTexts(), Apart: c.apart, WrittenLimit: c.writtenLimit})
	if err != nil {
		return nil, err
	}
	var own struct{ Code map[string]string }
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

// digestOf returns a short name for some texts, none of which has a zero byte.
func digestOf(parts ...[]byte) string {
	h := sha256.New()
	for _, part := range parts {
		h.Write(part)
		h.Write([]byte{0})
	}
	return hex.EncodeToString(h.Sum(nil)[:12])
}

// say tells the user at the start how the code is run.
func (f *function) say(text string) {
	if f.job.Notice != nil {
		_, _ = fmt.Fprintf(f.job.Notice, "%s %s: %s\n", f.section, f.path, text) // a job needs no reader
	}
}

// warn gives each text once in a job.
func (f *function) warn(code notice.Code, text string) {
	notice.To(f.job.Notice).WarnEach(code, fmt.Sprintf("%s %s: %s", f.section, f.path, text))
}

// badValue says that a method has returned or passed something that cannot be used. It wraps no error: the agent
// would take the refusal of a chat template for a fault of the model, and score the rollout.
type badValue struct{ section, text string }

// badValueAt returns that error for a line of the user's code.
func (f *function) badValueAt(line string, why error) error {
	return badValue{f.section, fmt.Sprintf("%s: %v", line, why)}
}

func (e badValue) Error() string { return e.text }

// Cause implements the cause of a [rollout.Failure].
func (e badValue) Cause() string { return e.section + "_bad_result" }

// Temporary returns false, because the code would get the same again.
func (badValue) Temporary() bool { return false }

// warnOfChanges names the values of a state that the next call gets with another type.
func (f *function) warnOfChanges(changes []string) {
	for _, text := range changes {
		f.warn(notice.StateValues, text)
	}
}
