package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"focus/cmd/internal/job"
	"focus/env/python"
	"focus/internal/config"
	"focus/internal/fault/notice"
	"focus/internal/text/lazyregexp"
	"focus/policy"
)

// Assignment is a job as its workers get it. It has no secrets.
type Assignment struct {
	job.Part
	// Job is the job file as JSON. Secrets are the keys whose values are masked in it.
	Job     []byte
	Secrets []string
	Driven  bool
	// NoValue says that the owner has left out the value model, as an evaluation does.
	NoValue bool
	// Trainer is copied from the coordinator's [job.Plan].
	Trainer string
	// WorkDir is the working directory of the owner.
	WorkDir string
}

func assignmentOf(l *job.Live, m python.Machine) (a Assignment, err error) {
	p := l.Plan
	a = Assignment{Job: p.Written(), Secrets: p.SecretKeys(), Driven: p.Driven(), NoValue: !p.Config.Value.Given(), Trainer: p.Trainer}
	a.Part, err = l.Part()
	if err != nil {
		return a, err
	}
	a.Machine = m
	a.WorkDir, err = realPath(".")
	return a, err
}

// workerSetup says where a worker has what a job needs.
type workerSetup struct {
	// Dir is for its log of replies. Home was its working directory at the start.
	Dir, Home string
	// Mirror has the owner's files under their absolute paths. Model and URLs are the copies of
	// the model's folder and of policy.urls_file.
	Mirror, Model, URLs string
	// Teachers has the copies of their folders, by their keys.
	Teachers map[string]string
	// Adapter is the one that the trainer has named last, or "". The servers may no longer have the job's policy.model.
	Adapter string
	// Set has the worker's own overrides.
	Set []string
	// Policy and Notice become the fields of the same names in the worker's [job.Plan].
	Policy policy.Policy
	Notice io.Writer
	// Warnings gets those that the job does not ignore.
	Warnings *notice.Channel
}

var (
	tasksKey     = lazyregexp.New(`^(mix\W\d+\W+)?tasks\b`)
	notInName    = lazyregexp.New(`[^A-Z0-9]+`)
	absolutePath = lazyregexp.New(`(^|\s)/[^\s'"]+`)
)

// plan returns the job with the paths and the secrets of a worker.
func (a *Assignment) plan(r *job.Registry, at workerSetup) (*job.Plan, error) {
	const name = "the coordinator's job"
	doc, err := config.Parse(name, a.Job)
	if err != nil {
		return nil, err
	}
	doc.Rewrite(at.copyOf)
	var errs []error
	for _, key := range a.Secrets {
		errs = append(errs, setSecret(doc.Set, key))
	}
	if at.Adapter != "" {
		errs = append(errs, doc.Set("policy.model="+strconv.Quote(at.Adapter)))
	}
	for _, s := range at.Set {
		errs = append(errs, doc.Set(s))
	}
	doc.Rewrite(at.atHome)
	text, err := doc.JSON()
	if err := errors.Join(append(errs, err)...); err != nil {
		return nil, err
	}
	p, err := job.Parse(r, name, text, nil)
	if err != nil {
		return nil, err
	}
	for _, override := range at.Set {
		if key, _, _ := strings.Cut(override, "="); !p.MayChange(key) {
			return nil, fmt.Errorf("--set %s: a worker can only set keys that do not change the training sequences, such as run.concurrency or python.workers", override)
		}
	}
	part := a.Part
	part.Mirror = at.Mirror
	part.ModelDir = at.Model
	part.TeacherDirs = at.Teachers
	p.Mode = part
	p.Policy = at.Policy
	p.Notice = at.Notice
	p.Warnings.Forward(at.Warnings)
	p.Trainer = a.Trainer
	if a.NoValue {
		p.Config.Value = config.Section{}
	}
	return p, nil
}

// setSecret sets a key of the job from its variable on this machine: policy.api_key from FOCUS_SECRET_POLICY_API_KEY.
func setSecret(set func(override string) error, key string) error {
	variable := "FOCUS_SECRET_" + strings.Trim(notInName.ReplaceAllString(strings.ToUpper(key), "_"), "_")
	value := os.Getenv(variable)
	if value == "" && tasksKey.MatchString(key) {
		return nil // only the owner reads the tasks
	}
	if value == "" {
		return fmt.Errorf("%s has a secret, which the coordinator does not send: set %s to the whole value of this key", key, variable)
	}
	quoted, _ := json.Marshal(value) // a text can always be written
	if set(key+"="+string(quoted)) != nil {
		return fmt.Errorf("%s cannot be set from %s", key, variable) // the cause could show the secret
	}
	return nil
}

// copyOf replaces the absolute paths of the coordinator's files in a value of the job with the paths of the worker's
// copies.
func (at workerSetup) copyOf(t config.Text) string {
	copied := func(text string) string {
		if path := strings.TrimSpace(text); filepath.IsAbs(path) && job.PlainFile(filepath.Join(at.Mirror, path)) != nil {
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
func (at workerSetup) atHome(t config.Text) string {
	path := filepath.Join(at.Home, t.Value)
	if job.IsPath(t) && !filepath.IsAbs(t.Value) && job.PlainFile(t.Value) == nil && job.PlainFile(path) != nil {
		return path
	}
	return t.Value
}
