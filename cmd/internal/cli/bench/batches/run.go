package batches

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"focus/cmd/internal/cli/bench/harness"
	"focus/policy/render"
	"focus/policy/tinylm"
)

// The names of the peers in --peers.
const (
	Loop   = "loop"
	Router = "router"
)

// Config has the flags of focus bench.
type Config struct {
	harness.Config
	// Speed is the number of simulated seconds in a real one.
	Speed float64
}

// runner has what the jobs are played with.
type runner struct {
	*harness.Harness
	speed float64
	// model is the folder of the tokenizer, and chat that tokenizer.
	model string
	chat  *render.Chat
	// router is the interpreter that has vllm-router, or empty.
	router string
	ports  portRange
}

// client plays a job on these servers.
type client func(ctx context.Context, w workload, urls []string) error

type player struct {
	name    string
	measure func(ctx context.Context, w workload) (Time, error)
}

// Run measures the jobs. What is not installed is left out, with a note in the report.
func Run(ctx context.Context, c Config) (report Report, err error) {
	report = Report{Scale: c.Scale, Speed: c.Speed}
	chosen := slices.DeleteFunc(workloads(), func(w workload) bool { return !slices.Contains(c.Parts, w.part()) })
	if len(chosen) == 0 {
		return report, nil
	}
	pythons := c.Interpreters()
	if len(pythons) == 0 {
		report.Notes.Add("the batches are left out: install python3, or name it with --python")
		return report, nil
	}
	h, err := harness.New(c.Config, pythons[0])
	if err != nil {
		return report, err
	}
	defer func() { err = errors.Join(err, h.Close()) }()
	r := &runner{Harness: h, speed: c.Speed}
	r.findRouter(ctx, &report.Notes)
	if err := r.loadModel(); err != nil {
		return report, err
	}
	for _, w := range chosen {
		_, _ = fmt.Fprintf(c.Progress, "%s: all players\n", w.part()) // only progress
		result, err := r.compare(ctx, w.scaled(c.Scale))
		if err != nil {
			return report, fmt.Errorf("%s: %w", w.part(), err)
		}
		report.Jobs = append(report.Jobs, result)
	}
	return report, nil
}

func (r *runner) findRouter(ctx context.Context, notes *harness.Notes) {
	if !slices.Contains(r.Peers, Router) {
		return
	}
	r.router = r.PythonThatPasses(ctx, hasRouter, routerVersion)
	if r.router == "" {
		notes.Add("the router is left out. Run `python3 -m venv venv/router && venv/router/bin/pip install vllm-router==%s`, and add --python venv/router/bin/python", routerVersion)
	}
}

// loadModel uses the embedded tokenizer, so that the lengths are the same everywhere.
func (r *runner) loadModel() (err error) {
	r.chat, err = render.LoadFS(tinylm.Bundled(), render.Options{})
	if err != nil {
		return err
	}
	r.model, err = r.WriteEmbeddedModel()
	return err
}

func (r *runner) playFocus(ctx context.Context, w workload, urls []string) error {
	if err := r.WriteTasks(w.tasks, func(task int) string { return taskRow(task, r.speed) }); err != nil {
		return err
	}
	policy := fmt.Sprintf(`policy={kind: server, urls: ["%s"], tokenizer: %q}`, strings.Join(urls, `", "`), r.model)
	job := harness.Job{File: w.part() + ".yaml", Out: w.name, Keys: []string{policy}, Tasks: w.tasks}
	_, _, err := r.RunFocus(ctx, job, harness.Command{}) // the servers measure the time
	return err
}

func (r *runner) players(ctx context.Context, w workload) ([]player, error) {
	once := func(name string, play client) player {
		return player{name, func(ctx context.Context, w workload) (Time, error) { return r.measure(ctx, w, play) }}
	}
	all := []player{once("focus", r.playFocus)}
	if slices.Contains(r.Peers, Loop) {
		limited, err := r.findBestLimit(ctx, w)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", bestLimitName, err)
		}
		all = append(all, once("plain loop", r.playLoop), limited)
	}
	routed := func(name string, flags ...string) player {
		return once("vllm-router, "+name, func(ctx context.Context, w workload, urls []string) error { return r.playRouted(ctx, w, urls, flags) })
	}
	if r.router != "" {
		all = append(all, routed("sticky_least_loaded", "--policy", "sticky_least_loaded"), routed("program scheduling", programFlags(w, r.speed)...))
	}
	return all, nil
}

func (r *runner) compare(ctx context.Context, w workload) (Result, error) {
	players, err := r.players(ctx, w)
	if err != nil {
		return Result{}, err
	}
	result := Result{Name: w.name, Tasks: w.tasks, GPUs: w.gpus, Cache: w.cache, Players: make([]Time, len(players))}
	all, ctx := errgroup.WithContext(ctx)
	for i, p := range players {
		all.Go(func() (err error) {
			result.Players[i], err = p.measure(ctx, w)
			if err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
			result.Players[i].Name = p.name
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		return result, err
	}
	return result, result.sameWork()
}

// measure plays a job on new replicas, which tell its time.
func (r *runner) measure(ctx context.Context, w workload, play client) (t Time, err error) {
	// Stop ends the server, also after an error of another player.
	server, err := r.StartFakeServer(context.WithoutCancel(ctx), "--tokenizer", r.model, "--window", "65536", "--reply", w.replies,
		"--gpu", fmt.Sprint(r.speed), "--replicas", fmt.Sprint(w.gpus), "--cache", fmt.Sprint(w.cache))
	if err != nil {
		return t, err
	}
	defer func() { err = errors.Join(err, server.Stop()) }()
	var fleet struct{ URLs []string }
	if err := harness.Get(ctx, server.URL+"/batch", &fleet); err != nil {
		return t, err
	}
	if err := play(ctx, w, fleet.URLs); err != nil {
		return t, err
	}
	if err := harness.Get(ctx, server.URL+"/batch", &t); err != nil {
		return t, err
	}
	if t.Bound == 0 {
		return t, errors.New("it sent no request")
	}
	t.Ratio = t.Seconds / t.Bound
	return t, nil
}
