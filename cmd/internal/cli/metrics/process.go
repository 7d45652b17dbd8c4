package metrics

import (
	"sync"

	"focus/cmd/internal/cli/metrics/progress"
	"focus/cmd/internal/cluster"
	"focus/cmd/internal/training"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
)

// state is what a process does.
type state string

const (
	starting              state = "starting"
	waitingForCoordinator state = "waiting_for_coordinator"
	running               state = "running"
	ended                 state = "ended"
	failed                state = "failed"
)

var states = []state{starting, waitingForCoordinator, running, ended, failed}

// Process keeps what a process has reported last. It is safe for concurrent use.
type Process struct {
	// Training returns the counts of a job that serves a trainer, and is nil for any other. Set it before [Listen].
	Training func() training.Totals

	command string
	secrets *secret.Set

	mu    sync.Mutex
	state state
	// before has the counts from before the run was resumed. It is nil until the run has begun, and on a worker.
	before   *tally.Tally
	progress rundir.Progress
	warnings map[string]int
	rising   progress.Rising
	// causes is [seriesSet].shown.
	causes map[string]map[string]bool
}

// New returns a process that is starting. command is run, job or work.
func New(command string, secrets *secret.Set) *Process {
	return &Process{
		command: command, secrets: secrets, state: starting,
		warnings: map[string]int{}, causes: map[string]map[string]bool{},
	}
}

// Began is for the option of the same name of a job.
func (p *Process) Began(before tally.Tally) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.state = running
	p.before = &before
	p.progress = rundir.Progress{Tally: before}
}

// Report is for the option of the same name of a job.
func (p *Process) Report(now rundir.Progress) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.progress = now
}

// Watch is for [cluster.WorkerConfig].
func (p *Process) Watch(a cluster.Activity) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.progress = a.Progress
	switch {
	case !a.Answered:
		p.state = waitingForCoordinator
	case a.Up:
		p.state = running
	default:
		p.state = starting
	}
}

// Warn counts a warning by its code.
func (p *Process) Warn(w notice.Warning) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.warnings[w.Code.Name]++
}

// End says that the job has ended, with an error or nil.
func (p *Process) End(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.state = ended
	if err != nil {
		p.state = failed
	}
}

func (p *Process) currentState() state {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state
}
