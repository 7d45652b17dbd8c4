package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"focus/dataset"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/wiring"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/resume/replies"
	"focus/policy"
	"focus/rollout"
)

// reused is another run whose replies are used again. It is nil if there is none; open can still be called.
type reused struct {
	dir string
	run rundir.File
	// before has the runs that it has reused itself, if it is unfinished.
	before []string
	// header describes the policy of its replies.
	header replies.Header
	// news says why this job can need replies that the run does not have.
	news []string
	// replay says that rollouts are played again only to be shown, without the model.
	replay bool
	// expansions is set if the job has no server.
	expansions func() (Expansions, error)
}

// Reuse prepares the plan to answer requests to the model from the replies of the run in dir. The
// new run is written to out.
func (p *Plan) Reuse(dir, out string) error {
	old, err := rundir.Read(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("reuse %s: it is not the folder of a run, because it has no %s", dir, rundir.RunName)
	}
	if err != nil {
		return fmt.Errorf("reuse %s: read %s: %w", dir, rundir.RunName, err)
	}
	if old.Driven {
		return fmt.Errorf("reuse %s: %w", dir, errNoReplies)
	}
	if isSameFolder(dir, out) {
		return &OutputError{fmt.Errorf("reuse %s: the new run needs another folder", dir)}
	}
	header, err := wiring.HeaderToReuse(dir)
	if err != nil {
		return err
	}
	r := &reused{dir: dir, run: old, header: header}
	if !rundir.IsComplete(dir) {
		r.before = slices.DeleteFunc(reusedBefore(old), func(run string) bool { return isSameFolder(run, out) })
	}
	p.reused = r
	return nil
}

// reuseAgain takes replies from the run that the run in dir has used from its start.
func (p *Plan) reuseAgain(dir string, now rundir.File) error {
	if p.reused != nil || now.ReusedDir == "" {
		return nil
	}
	if old, err := rundir.Read(now.ReusedDir); err == nil && old.RunID == now.Reused {
		return p.Reuse(now.ReusedDir, dir)
	}
	p.Warnings.Warn(notice.RepliesLost, fmt.Sprintf("resume %s: the run that it reuses is no longer in %s, so the model is asked for the replies that are missing. If the run was moved, stop and name its new folder as the one to reuse", dir, now.ReusedDir))
	return nil
}

// reusesDecisions reports whether methods and value models are answered from the other run too. A replay must show
// that very run.
func (p *Plan) reusesDecisions() bool {
	return p.reused != nil && p.reused.replay
}

// afterReplies matches the keys that do not change what the model is asked. The tokenizer is compared by its hash.
var afterReplies = regexp.MustCompile(`^(name|credit|policy\.tokenizer|(mix\[\d+\]\.)?(reward|teacher))\b`)

// compare finds out why the job can need new replies.
func (r *reused) compare(l *Live) error {
	adaptive := l.Algorithm.Strategy.OutcomeAdaptive()
	free := func(key string) bool {
		return afterReplies.MatchString(key) || l.Plan.MayChange(key)
	}
	r.news = l.Plan.changesSince(r.run.Config, l.Sources.plans(), free)
	if adaptive && slices.ContainsFunc(l.Sources, func(s *Source) bool { return len(s.Rewards) > 0 }) {
		r.news = append(r.news, "the search strategy reads rewards")
	}
	if l.Schedule.Order().Remembers() && !r.replay {
		r.news = append(r.news, "the memory of tasks reads rewards")
	}
	if l.Algorithm.SearchMemory().State && l.Algorithm.CreditKeepsState() && !r.replay {
		r.news = append(r.news, "the search reads the state of the advantage estimator")
	}
	if slices.ContainsFunc(l.Sources, func(s *Source) bool { return s.Plan.Config.Tasks.Start.On() }) {
		r.news = append(r.news, "the starts of tasks depend on rewards")
	}
	if l.Plan.givenShapesRequests() {
		r.news = append(r.news, "Go values cannot be compared with those of the old run")
	}
	for _, file := range l.methods.ChangedSince(r.run.Code) {
		r.news = append(r.news, file+" has changed")
	}
	if l.judge.client != nil {
		r.news = append(r.news, "the judge of the "+strings.TrimSuffix(l.judge.key, ".judge")+" is asked again")
	}
	if l.Sources.fingerprint() != r.run.TasksSHA256 {
		r.news = append(r.news, "the tasks are different")
	}
	run, err := dataset.Read(r.dir)
	if err != nil && !errors.Is(err, dataset.ErrNoRun) && !errors.Is(err, dataset.ErrDamaged) {
		return fmt.Errorf("reuse %s: %w", r.dir, err)
	}
	if err != nil || run.Manifest.State != dataset.StateComplete {
		r.news = append(r.news, "the old run is not complete")
		return nil
	}
	all, err := rundir.ReadCounts(run.Manifest.Counts)
	if err == nil && all.Failed > 0 {
		r.news = append(r.news, fmt.Sprintf("%d rollouts of the old run failed", all.Failed))
	}
	if all.Stops[rollout.StopMaxSteps] > 0 && l.Sources.addsFinalTurns(l.Plan.registry, r.run) {
		r.news = append(r.news, "the old run has no final answers")
	}
	return err
}

// open probes the server of the policy. If no server answers and the job should need no new
// replies, the job starts without it. It refuses another model than that of the old run.
func (r *reused) open(ctx context.Context, l *Live, notice io.Writer) error {
	if r != nil && r.replay {
		l.Model.Policy = r.withoutServer(l.Model.Policy)
		l.Algorithm.Values.Try = nil // the log also has the values
		return r.same(l)
	}
	l.Model.finishUpdate(ctx, l.Plan.resumed, l.Plan.Warnings)
	release := l.Model.bind(ctx) // the checks of the tasks make prompts before the engine runs
	l.closers.add(func() error {
		release() // a borrowed policy outlives the job
		return nil
	})
	var missing error
	if probe := l.Model.Policy.Abilities().Probe; probe != nil {
		missing = probe(ctx)
	}
	if r == nil {
		return missing
	}
	if err := r.compare(l); err != nil {
		return err
	}
	if missing != nil {
		if !errors.Is(missing, policy.ErrNoServer) {
			return missing
		}
		if len(r.news) > 0 {
			return fmt.Errorf("%w. The replies in %s may not be enough: %s", missing, r.dir, strings.Join(r.news, "; "))
		}
		l.Model.Policy = r.withoutServer(l.Model.Policy)
	}
	if err := r.same(l); err != nil || notice == nil {
		return err
	}
	text := "this job should need no new replies from the model"
	if len(r.news) > 0 {
		text = "the model is asked for the replies that are missing there: " + strings.Join(r.news, "; ")
	} else if missing != nil {
		text += ", so it starts without a server"
	}
	if r.run.Rules != rundir.Rules {
		text += ". That run is from a release with other rules, so a prompt that has changed, or a reply that an old default has cut, needs the model"
	}
	_, err := fmt.Fprintf(notice, "reuse %s: %s\n", r.dir, text)
	return err
}

// same refuses another model than that of the old run.
func (r *reused) same(l *Live) error {
	changed := describeDifferences(r.header.Differences(engine.HeaderOf(l.Model.Policy)))
	if changed = cmp.Or(changed, r.run.Policy.Weights.Changed(l.Model.Policy.Abilities().Description.Weights)); changed != "" {
		return fmt.Errorf("the model is not that of %s: %s. Its replies can only be used with the same one", r.dir, changed)
	}
	return nil
}

// absent is a policy whose server does not answer. It has the abilities that the server had in the
// old run.
type absent struct {
	policy.Policy
	old *reused
}

func (a absent) Version() rollout.PolicyVersion { return a.old.header.Weights }

func (a absent) Abilities() policy.Abilities {
	can := a.Policy.Abilities()
	local := can.Description
	can.CheckArrays = func(context.Context, rollout.SamplingParams) error { return nil } // the log has them
	if can.CheckPictures != nil {
		can.CheckPictures = func(context.Context) error { return nil } // the old run has made the proof
	}
	can.Description, can.Window = a.old.run.Policy, a.old.header.Window
	// These are known without the server, so they can be compared with those of the old run.
	can.Description.TokenizerHash, can.Description.TemplateHash, can.Description.LogprobMode = local.TokenizerHash, local.TemplateHash, cmp.Or(local.LogprobMode, can.Description.LogprobMode)
	can.Description.JoinsUserTo = local.JoinsUserTo // a run of an earlier release lacks it
	if scores, _ := can.Description.Capabilities["score"].(bool); scores {
		can.Score = func(context.Context, rollout.Tokens, []rollout.TokenID) ([]float32, error) { return nil, a.error() }
	}
	return can
}

func (a absent) Generate(context.Context, policy.Prompt, rollout.SamplingParams) (rollout.Completion, error) {
	return rollout.Completion{}, a.error()
}

func (a absent) error() error {
	why := blame.Mark(blame.Job, ErrNewReply)
	if a.old.replay {
		why = errOtherPrompt
	}
	return &policy.Error{Kind: policy.KindRefused, Server: "the log of " + a.old.dir, Err: why}
}
