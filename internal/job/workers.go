package job

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/tidwall/gjson"

	"focus/internal/base/secret"
	"focus/internal/engine"
	"focus/internal/rundir"
	"focus/rollout"
)

// Workers play the tasks of a job on other machines.
type Workers interface {
	// Open is called when the folder of the run is locked. It may wrap the policy.
	Open(ctx context.Context, l *Live, dir string) error
	// Play does what [engine.Run] does. Its groups have no tree.
	Play(context.Context, Shared) error
	// Progress adds the workers and their counts. Warnings returns the new ones.
	Progress(*rundir.Progress)
	Warnings() []string
	// Close is called when the files of the run are closed. Workers end with a complete run.
	Close(complete bool) error
}

// Shared is a run that has begun, as its workers' owner sees it.
type Shared struct {
	engine.Config
	Feed       engine.Feed
	Sink       engine.Sink
	Assignment Assignment
	// Run names the run for as long as its replies stay valid. Written has its trees so far.
	Run     string
	Written map[rollout.TreeID]bool
	// Files are the absolute paths of the user's files that workers need.
	Files []string
	// URLs returns the text of policy.urls_file without secrets, or "".
	URLs func() string
}

// Model is the folder that a policy reads its tokenizer from, and perhaps its weights.
type Model struct {
	Folder  string
	Weights bool
}

// Model returns the folder that the policy of the job has opened.
func (l *Live) Model() Model { return l.model }

// Known returns the copy of the folder that a worker has got, or "". m may be nil.
func (m *Model) Known() string { return cmp.Or(m, &Model{}).Folder }

// Found notes what the policy has opened. m may be nil.
func (m *Model) Found(opened Model) {
	if m != nil {
		*m = opened
	}
}

// runEngine plays the tasks of a feed, here or on the workers.
func (r *running) runEngine(ctx context.Context, c engine.Config, f engine.Feed) error {
	l := r.live
	if l.Plan.Workers == nil {
		return engine.Run(ctx, c, f, r)
	}
	s := Shared{Config: c, Feed: f, Sink: r, Run: rand.Text(), Written: map[rollout.TreeID]bool{}, Files: l.sent}
	maps.Copy(s.Written, r.files.Rows.Trees())
	info, err := os.Stat(filepath.Join(r.Out, rundir.RunName))
	if err != nil {
		return err
	}
	if l.Plan.Driver == nil { // run.json is written once, so its time tells two runs of one job apart
		s.Run = fmt.Sprint(l.Plan.RunID(), " ", info.ModTime().UnixNano())
	}
	if s.Assignment, err = l.assignment(); err != nil {
		return err
	}
	urls := l.Plan.policyKey("urls_file").String()
	s.URLs = func() string {
		text, _ := os.ReadFile(urls) // the policy reports a file that cannot be read
		return secret.URL(string(text))
	}
	return l.Plan.Workers.Play(ctx, s)
}

// openWorkers refuses a job whose workers could not get what they need.
func (l *Live) openWorkers(ctx context.Context, dir string) (end func(complete bool) error, err error) {
	w := l.Plan.Workers
	if w == nil {
		return func(bool) error { return nil }, nil
	}
	if l.sent, err = l.userFiles(dir); err != nil {
		return nil, err
	}
	if l.found, err = l.machine(ctx); err != nil {
		return nil, err
	}
	return w.Close, w.Open(ctx, l, dir)
}

// Connections returns policy.connections, or 0 if the policy has no such limit.
func (p *Plan) Connections() int { return int(p.policyKey("connections").Int()) }

func (p *Plan) policyKey(key string) gjson.Result {
	keys, _ := p.registry.Policies.JSON(p.Config.Policy) // they were checked
	return gjson.GetBytes(keys, key)
}
