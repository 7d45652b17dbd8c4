package job

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"focus/env/python"
	"focus/internal/config"
	"focus/internal/replies"
	"focus/internal/rundir"
	"focus/policy"
	"focus/rollout"
)

// Assignment is a job as its workers get it. It has no secrets.
type Assignment struct {
	// Job is the job file as JSON. Secrets are the keys whose values are masked in it.
	Job     []byte
	Secrets []string
	RunID   rollout.RunID
	Driven  bool
	// NoValue says that the owner has left out the value model, as an evaluation does.
	NoValue bool
	// WorkDir is the working directory of the owner.
	WorkDir string
	// Sources stand for the tasks of each source while the job is opened.
	Sources map[string]firstTask
	// Code and Header describe the Python files and the policy that a worker must have.
	Code   map[string]string
	Header replies.Header
	// Machine has the names of what the code finds on the owner.
	Machine python.Machine
	// Absent is the [policy.Description] of a job that plays from the replies of another run, without a server.
	Absent []byte
}

// firstTask is the [TaskSet] of a worker.
type firstTask struct {
	First rollout.Task
	Tools bool
}

func (f firstTask) Len() int                       { return 1 }
func (f firstTask) Task(int) (rollout.Task, error) { return f.First, nil }
func (f firstTask) Fingerprint() string            { return "" }
func (f firstTask) HasTools() bool                 { return f.Tools }

func (l *Live) assignment() (a Assignment, err error) {
	p := l.Plan
	a = Assignment{
		Job: p.written, Secrets: p.secrets.Keys, RunID: p.RunID(), Driven: p.Driver != nil, NoValue: !p.Config.Value.Given(), Machine: l.found,
		Sources: map[string]firstTask{}, Code: l.python.Files(), Header: replies.HeaderOf(l.Policy),
	}
	for _, s := range l.Sources {
		a.Sources[s.Plan.Source] = firstTask{s.first, s.agent.RowTools}
	}
	if _, ok := l.Sources[0].agent.Policy.(absent); ok {
		if a.Absent, err = json.Marshal(l.Can.Description); err != nil {
			return a, err
		}
	}
	a.WorkDir, err = realPath(".")
	return a, err
}

// Place says where a worker has what a job needs.
type Place struct {
	// Dir is for its log of replies. Home was its working directory at the start.
	Dir, Home string
	// Mirror has the owner's files under their absolute paths. Model and URLs are the copies of
	// the model's folder and of policy.urls_file.
	Mirror, Model, URLs string
	// Set has the worker's own overrides.
	Set []string
	// Policy and Notice are those of the [Plan].
	Policy policy.Policy
	Notice io.Writer
}

var (
	tasksKey     = regexp.MustCompile(`^(mix\W\d+\W+)?tasks\b`)
	notInYAML    = regexp.MustCompile(`[\x7f-\x9f\x{fffe}\x{ffff}]`)
	notInName    = regexp.MustCompile(`[^A-Z0-9]+`)
	absolutePath = regexp.MustCompile(`(^|\s)/[^\s'"]+`)
)

// asYAML escapes the characters of a JSON text that YAML refuses, or reads as the end of a line.
func asYAML(text []byte) []byte {
	return notInYAML.ReplaceAllFunc(text, func(c []byte) []byte { return fmt.Appendf(nil, `\u%04x`, bytes.Runes(c)[0]) })
}

// plan returns the job with the paths and the secrets of a worker.
func (a *Assignment) plan(r *Registry, at Place) (*Plan, error) {
	const name = "the owner's job"
	doc, err := config.Parse(name, a.Job)
	if err != nil {
		return nil, err
	}
	doc.Rewrite(at.copyOf)
	var errs []error
	for _, key := range a.Secrets {
		variable := "FOCUS_SECRET_" + strings.Trim(notInName.ReplaceAllString(strings.ToUpper(key), "_"), "_")
		value, _ := json.Marshal(os.Getenv(variable)) // a text can always be written
		if os.Getenv(variable) == "" && !tasksKey.MatchString(key) {
			errs = append(errs, fmt.Errorf("%s has a secret, which the owner does not send: set %s to the whole value of this key", key, variable))
		} else if os.Getenv(variable) != "" && doc.Set(key+"="+string(value)) != nil {
			errs = append(errs, fmt.Errorf("%s cannot be set from %s", key, variable))
		}
	}
	for _, s := range at.Set {
		errs = append(errs, doc.Set(s))
	}
	doc.Rewrite(at.atHome)
	text, err := doc.JSON()
	if err := errors.Join(append(errs, err)...); err != nil {
		return nil, err
	}
	p, err := Parse(r, name, asYAML(text), nil)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(at.Set, func(s string) bool { key, _, _ := strings.Cut(s, "="); return !p.mayChange(key) }); i >= 0 {
		return nil, fmt.Errorf("--set %s: a worker can only set keys that do not change the rows, such as run.concurrency or python.workers", at.Set[i])
	}
	if p.assigned, p.model, p.mirror, p.Policy, p.Notice = a, at.Model, at.Mirror, at.Policy, at.Notice; a.NoValue {
		p.Config.Value = config.Section{}
	}
	return p, nil
}

// copyOf turns the absolute paths of the owner's files into those of their copies.
func (at Place) copyOf(t config.Text) string {
	copied := func(text string) string {
		if path := strings.TrimSpace(text); filepath.IsAbs(path) && plainFile(filepath.Join(at.Mirror, path)) != nil {
			return strings.Replace(text, path, filepath.Join(at.Mirror, path), 1)
		}
		return text
	}
	switch {
	case t.Key == "policy.urls_file" && t.Value != "":
		return at.URLs
	case !codeKey.MatchString(t.Key):
		return t.Value
	case strings.HasSuffix(t.Key, ".command") && copied(t.Value) == t.Value:
		return absolutePath.ReplaceAllStringFunc(t.Value, copied)
	}
	return copied(t.Value)
}

// atHome finds what the owner does not send, such as .venv/bin/python, where the worker was started.
func (at Place) atHome(t config.Text) string {
	path := filepath.Join(at.Home, t.Value)
	if finderOf(t) != nil && !filepath.IsAbs(t.Value) && plainFile(t.Value) == nil && plainFile(path) != nil {
		return path
	}
	return t.Value
}

// openSource shows the environment a task, as the owner did. The owner checks the rows.
func (a *Assignment) openSource(ctx context.Context, s *Source) error {
	s.first = a.Sources[s.Plan.Source].First
	if can := s.Env.Abilities(); can.CheckTask != nil && (s.Plan.Config.Tasks.Path != nil || can.Task == nil && can.List == nil) {
		return can.CheckTask(ctx, s.first)
	}
	return nil
}

// withoutServer returns a policy that the owner has not probed either.
func (a *Assignment) withoutServer(p policy.Policy) (policy.Policy, error) {
	var run rundir.File
	err := json.Unmarshal(a.Absent, &run.Policy)
	return absent{p, &reused{dir: "the reused run", run: run, header: a.Header}}, err
}
