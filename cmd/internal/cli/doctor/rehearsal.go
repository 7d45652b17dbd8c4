package doctor

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"time"

	"github.com/tidwall/gjson"

	"focus/cmd/internal/job"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/host/release"
	"focus/policy"
	"focus/policy/server"
	"focus/rollout"
)

const (
	// rehearsedTasks is how many tasks are played. A mixture with more sources plays that many.
	rehearsedTasks = 4
	// rehearsalOutage limits run.outage_wait, because somebody waits for the report.
	rehearsalOutage = 30 * time.Second
)

// Rehearsal is the report on a job that was tried on its servers. It has no secrets.
type Rehearsal struct {
	// Passed says that no finding has failed, and Refused that the job could not even be opened.
	Passed  bool `json:"passed"`
	Refused bool `json:"refused"`
	// Focus is the version of the program, and Platform its system and processor.
	Focus    string           `json:"focus"`
	Platform string           `json:"platform"`
	Job      json.RawMessage  `json:"job"`
	Findings []Finding        `json:"findings"`
	Samplers []SamplerReport  `json:"samplers,omitempty"`
	Example  *Example         `json:"example,omitempty"`
	Notices  []notice.Warning `json:"notices,omitempty"`
}

// RehearsalOptions are the flags of a rehearsal, and its way to the terminal.
type RehearsalOptions struct {
	// Checkpoint is the absolute path of weights to load first. If it is empty, no weights change.
	Checkpoint string
	// LoadWeights does what focus weights does, and reports each step as a line.
	LoadWeights func(ctx context.Context, p policy.Policy, w rundir.Weights, report func(string)) error
	// Load reads the job again, for a second run in which a fold is forced.
	Load func() (*job.Plan, error)
	// Step gets a line before each step, and Report the progress of the tasks.
	Step   func(string)
	Report func(rundir.Progress)
}

// errSkipTasks ends a rehearsal before its tasks, which could take long and would show nothing more.
var errSkipTasks = errors.New("the servers have failed a check")

// Rehearse tests the servers of a job, and plays its first tasks into a temporary folder.
func Rehearse(ctx context.Context, plan *job.Plan, o RehearsalOptions) (Rehearsal, error) {
	ctx = plan.Hiding(ctx)
	r := Rehearsal{Focus: release.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH, Job: plan.JSON}
	dir, err := os.MkdirTemp("", "focus-doctor-")
	if err != nil {
		return r, err
	}
	adapt(plan)
	var live *job.Live
	options := job.Options{Out: filepath.Join(dir, "tasks"), Report: o.Report, MaxTasks: max(rehearsedTasks, len(plan.Sources()))}
	options.Opened = func(l *job.Live) error {
		live = l
		return r.examinePolicy(ctx, l, o)
	}
	sum, err := plan.Run(ctx, options)
	switch {
	case ctx.Err() != nil:
	case live == nil:
		r.Refused = true
		r.fail("job", err.Error(), "")
	case err == nil:
		r.describeRollouts(ctx, sum, live.Model.Can)
		r.examineFolds(ctx, live, sum, filepath.Join(dir, "fold"), o)
	case !errors.Is(err, errSkipTasks):
		r.fail("rollouts", err.Error(), "")
	}
	if ctx.Err() != nil {
		r.fail("rehearsal", "was stopped before its end", "")
	}
	r.Notices = notice.WithoutSubjects(plan.Warnings.All())
	r.Passed = !anyFailed(r.Findings)
	r.hide(secret.Of(ctx))
	return r, os.RemoveAll(dir)
}

// adapt changes the keys of a job that do not suit a rehearsal.
func adapt(plan *job.Plan) {
	plan.Config.Output.MaxMiB = 0 // only a trainer's job may have it
	plan.Config.Run.OutageWait = min(plan.Config.Run.OutageWait, rehearsalOutage)
}

func (r *Rehearsal) add(name, value, advice string) {
	r.Findings = append(r.Findings, Finding{Name: name, Value: value, Advice: advice})
}

func (r *Rehearsal) fail(name, value, cure string) {
	r.Findings = append(r.Findings, Finding{Name: name, Value: value, Advice: cure, Failed: true})
}

// examinePolicy does all that needs idle servers. The checkpoint comes first, so that the rest tests its result.
func (r *Rehearsal) examinePolicy(ctx context.Context, l *job.Live, o RehearsalOptions) error {
	if p, ok := l.Model.Policy.(*server.Policy); ok {
		var probed ServerReport
		probed.describe(p.Capabilities())
		r.Findings = probed.Findings
	}
	r.tryUpdate(ctx, l, o)
	if anyFailed(r.Findings) {
		return errSkipTasks // servers may have stayed paused
	}
	r.checkReplicas(l.Model.Can)
	r.trySamplers(ctx, l, o.Step)
	if anyFailed(r.Findings) || ctx.Err() != nil {
		return errSkipTasks
	}
	o.Step("running the first tasks")
	return nil
}

func (r *Rehearsal) tryUpdate(ctx context.Context, l *job.Live, o RehearsalOptions) {
	if o.Checkpoint == "" {
		if can := l.Model.Can; can.Backend != nil && can.ExactTokens { // nobody trains a chat API
			r.add("update", "not tried", "add --checkpoint FOLDER, with weights that your trainer has saved")
		}
		return
	}
	o.Step("loading the checkpoint")
	began := time.Now()
	if err := o.LoadWeights(ctx, l.Model.Policy, o.weights(), func(line string) { r.add("update", line, "") }); err != nil {
		r.fail("update", err.Error(), "")
		return
	}
	f := Finding{Name: "update", Value: fmt.Sprintf("loaded the checkpoint in %.1f s", time.Since(began).Seconds())}
	if slices.ContainsFunc(l.Plan.Warnings.All(), doubtsUpdate) {
		f.Unproven = true
		f.Advice = "read the warning about the weights"
	}
	r.Findings = append(r.Findings, f)
}

// weights gives the checkpoint a new name each time, because that is also the salt of the servers' caches.
func (o RehearsalOptions) weights() rundir.Weights {
	return rundir.Weights{Checkpoint: o.Checkpoint, Version: rollout.PolicyVersion("rehearsal-" + rand.Text()[:8])}
}

func doubtsUpdate(w notice.Warning) bool {
	switch w.Code {
	case notice.WeightsUnchanged, notice.WeightsUnchecked, notice.WeightsDiffer, notice.WeightsMoved:
		return true
	}
	return false
}

// checkReplicas fails for each server that gets no work, because it could join the real job untested.
func (r *Rehearsal) checkReplicas(can policy.Abilities) {
	for _, s := range can.ListServers() {
		if s.State != policy.ServerUp && s.State != policy.ServerLeft {
			r.fail("replica", fmt.Sprintf("%s is %s: %s", s.URL, s.State, s.Reason), "fix it, or take it out of the job")
		}
	}
}

func (r *Rehearsal) trySamplers(ctx context.Context, l *job.Live, step func(string)) {
	servers := samplersOf(ctx, l.Model.Policy)
	if len(servers) == 0 {
		r.add("sampler", "not tested, because the policy gives no probabilities", "")
		return
	}
	step("testing the sampler, which can take a few minutes on a slow server")
	sp := l.Plan.Sampling()
	reports := examineSamplers(ctx, servers, sp)
	if ctx.Err() != nil {
		return
	}
	r.Samplers = reports
	r.Findings = append(r.Findings, samplerFindings(r.Samplers)...)
	if !anyFailed(r.Findings) {
		step("measuring the speed")
		r.Findings = append(r.Findings, r.Samplers[0].measureSpeed(ctx, servers[0], sp))
	}
}

// hide masks secrets in each text that can come from a server, the job or the user's code.
func (r *Rehearsal) hide(secrets *secret.Set) {
	for i, f := range r.Findings {
		r.Findings[i].Value = secrets.Scrub(f.Value)
	}
	for i, s := range r.Samplers {
		r.Samplers[i].Server = secrets.Scrub(s.Server)
		for k, t := range s.Tests {
			s.Tests[k].Fault = secrets.Scrub(t.Fault)
			s.Tests[k].Untested = secrets.Scrub(t.Untested)
		}
	}
	if e := r.Example; e != nil {
		e.Task = secrets.Scrub(e.Task)
		e.Prompt = secrets.Scrub(e.Prompt)
		e.Rollout = secrets.Scrub(e.Rollout)
		e.Reply = secrets.Scrub(e.Reply)
	}
	r.Notices = notice.Scrubbed(r.Notices, secrets.Scrub)
	// The job of a run keeps its prompts as they are, but a secret can stand there too.
	r.Job = jsonString.ReplaceAllFunc(r.Job, func(quoted []byte) []byte {
		scrubbed, _ := json.Marshal(secrets.Scrub(gjson.ParseBytes(quoted).Str)) // a string can always be written
		return scrubbed
	})
}

var jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)
