package wholejobs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"focus/cmd/internal/cli/bench/harness"
	"focus/cmd/internal/cli/bench/measure"
)

// Config has the flags of focus bench.
type Config struct {
	harness.Config
	// Tokenizer is a name or a folder. Empty means [DefaultTokenizer], or else the embedded one.
	Tokenizer string
	// VerifiersShare is the share of a job's tasks that verifiers plays.
	VerifiersShare float64
	Repeats        int
	// Latency is the time that the server takes for a reply.
	Latency time.Duration
}

// runner has what the jobs are played with.
type runner struct {
	Config
	harness *harness.Harness
	model   model
	// peerPythons has the interpreter of each Python peer that can play.
	peerPythons map[string]string
	report      Report
}

// Run measures the jobs. What is not installed is left out, with a note in the report.
func Run(ctx context.Context, c Config) (_ Report, err error) {
	r := &runner{Config: c, peerPythons: map[string]string{}}
	r.report = Report{Processor: harness.Processor(), Scale: c.Scale, Repeats: c.Repeats}
	chosen := slices.DeleteFunc(workloads(), func(w workload) bool { return !slices.Contains(c.Parts, w.name) })
	if len(chosen) == 0 {
		return r.report, nil
	}
	pythons := c.Interpreters()
	if len(pythons) == 0 {
		r.report.Notes.Add("the whole jobs are left out: install python3, or name it with --python")
		return r.report, nil
	}
	r.harness, err = harness.New(c.Config, pythons[0])
	if err != nil {
		return r.report, err
	}
	defer func() { err = errors.Join(err, r.harness.Close()) }()
	if slices.ContainsFunc(chosen, func(w workload) bool { return !w.pictures }) {
		if err := r.findModel(ctx); err != nil {
			return r.report, err
		}
	}
	if slices.ContainsFunc(chosen, func(w workload) bool { return w.python }) {
		r.findPeers(ctx)
	}
	for _, w := range chosen {
		w.tasks = harness.Scaled(w.tasks, c.Scale)
		w.model, err = r.modelOf(w)
		if err != nil {
			return r.report, err
		}
		result, err := r.compare(ctx, w)
		if err != nil {
			return r.report, fmt.Errorf("%s job: %w", w.name, err)
		}
		r.report.Jobs = append(r.report.Jobs, result)
	}
	return r.report, nil
}

// player is one line of a result.
type player struct {
	name string
	job  workload
	play func(ctx context.Context, w workload, url string) (run, error)
	runs []run
}

func (r *runner) compare(ctx context.Context, w workload) (_ Result, err error) {
	server, err := r.StartFakeServer(ctx, "--tokenizer", w.model.dir, "--eos", strconv.Itoa(w.model.eos),
		"--window", "131072", "--reply", fmt.Sprint("varied:", w.reply), "--fixed", r.Latency.String(), "--generate", "names")
	if err != nil {
		return Result{}, err
	}
	defer func() { err = errors.Join(err, server.Stop()) }()
	players, err := r.players(ctx, w, server.URL)
	if err != nil {
		return Result{}, err
	}
	for repeat, i := range measure.Order(r.Repeats, len(players)) {
		p := players[i]
		_, _ = fmt.Fprintf(r.Progress, "%s, run %d of %d: %s\n", w.name, repeat+1, r.Repeats, p.name)
		one, err := p.playAndCount(ctx, server.URL)
		if err != nil {
			return Result{}, fmt.Errorf("%s: %w", p.name, err)
		}
		p.runs = append(p.runs, one)
		if r.peerPythons[p.name] == "" {
			continue
		}
		// focus is the first player of the first repeat, so it has a run by now.
		if err := sameWork(one, players[0].runs[0]); err != nil {
			return Result{}, fmt.Errorf("%s did not do the work of focus: %w", p.name, err)
		}
	}
	return resultOf(w.name, players), nil
}

// players returns focus, and then what it is compared with.
func (r *runner) players(ctx context.Context, w workload, url string) ([]*player, error) {
	first := &player{name: focus, job: w, play: r.playFocus}
	tenth := &player{name: "a tenth", job: w, play: r.playFocus}
	switch w.name {
	case inFlight:
		first.job.concurrency = harness.Scaled(w.concurrency, r.Scale)
		tenth.job.concurrency = harness.Scaled(w.concurrency, r.Scale/10)
		return []*player{first, tenth}, nil
	case manyTasks:
		tenth.job.tasks = harness.Scaled(w.tasks, 0.1)
		return []*player{first, tenth}, nil
	case screens:
		tenth.job.tasks = harness.Scaled(w.tasks, 0.1)
		text := &player{name: textOnly, job: w, play: r.playFocus}
		text.job.pictures = false
		return []*player{first, tenth, text}, nil
	}
	all := []*player{first}
	if slices.Contains(r.Peers, raw) {
		bodies, err := r.recordRequests(ctx, w, url)
		if err != nil {
			return nil, err
		}
		all = append(all, &player{name: raw, job: w, play: func(ctx context.Context, _ workload, url string) (run, error) {
			return playRaw(ctx, url, bodies, first.runs[0])
		}})
	}
	for _, p := range pythonPeers() {
		if !w.python || r.peerPythons[p.name] == "" {
			continue
		}
		job := w
		if p.name == verifiers {
			job.tasks = harness.Scaled(w.tasks, r.VerifiersShare)
		}
		all = append(all, &player{name: p.name, job: job, play: r.playPython(p)})
	}
	return all, nil
}
