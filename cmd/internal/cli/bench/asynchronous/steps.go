package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"focus/cmd/internal/training"
	"focus/internal/fake"
	"focus/policy/server"
	"focus/rollout"
)

// The costs of training are assumptions.
const (
	// trainTime is the time of a GPU for a sampled token and the token of a tool: 8 x 8e9 operations each, at 380e12 a second.
	trainTime = 2 * 170 * time.Microsecond
	// updateTime is the time to move the weights, and to put the servers to sleep and wake them.
	updateTime = 10 * time.Second
)

type stepsConfig struct {
	gpus, groups, warmup, steps int
	seed                        uint64
}

// measured is the mean of the measured steps of a training.
type measured struct {
	step time.Duration
	// length is the sampled tokens of a trained rollout.
	length float64
}

// compareSteps prints a table of a synchronous training and two asynchronous ones.
func compareSteps(run bubble, c stepsConfig, out io.Writer) error {
	var results [3]measured
	var all errgroup.Group
	for staleness := range results {
		all.Go(func() (err error) {
			run(func() { results[staleness], err = train(c, staleness) })
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	var table strings.Builder
	table.WriteString("| staleness | seconds of a step | steps, relative | tokens of a trained rollout | relative |\n|---|---|---|---|---|\n")
	for staleness, m := range results {
		gain := results[0].step.Seconds() / m.step.Seconds()
		fmt.Fprintf(&table, "| %d | %.0f | %.2f | %.0f | %+.1f %% |\n", staleness, m.step.Seconds(), gain, m.length, 100*(m.length/results[0].length-1))
	}
	_, err := io.WriteString(out, table.String())
	return err
}

// train runs a training on new servers. With the staleness 0 it is synchronous.
func train(c stepsConfig, staleness int) (m measured, err error) {
	t := &trainer{stepsConfig: c, staleness: staleness, ended: make(chan *submitted, (staleness+1)*c.groups)}
	servers, hosts := server.Defaults(), handlers{}
	for i := range c.gpus {
		gpu, err := fake.New(gpuConfig())
		if err != nil {
			return m, err
		}
		host := "gpu" + strconv.Itoa(i)
		hosts[host] = gpu
		servers.URLs = append(servers.URLs, "http://"+host)
		t.servers = append(t.servers, gpu)
	}
	servers.Transport = hosts
	// By default too, all rollouts that a trainer waits for begin at once. But focus would then measure the real machine
	// five times in each virtual second.
	keys := []string{"run.concurrency=" + strconv.Itoa((staleness+1)*c.groups*groupSize)}
	err = withJob(servers, keys, func(ctx context.Context, s *training.Session) (err error) {
		t.session = s
		m, err = t.run(ctx)
		return err
	})
	return m, err
}

// trainer follows verl's colocate_async with the strategy `wait`. It submits a batch of tasks at each step, and staleness
// batches more at the first. It trains the oldest finished groups, and waits for each group that would get too stale.
type trainer struct {
	stepsConfig
	staleness int
	session   *training.Session
	servers   []*fake.Server

	tasks int
	// untrained has the groups in the order of their submission.
	untrained []*submitted
	ended     chan *submitted
	calls     sync.WaitGroup
}

// submitted is a group that the trainer has asked for.
type submitted struct {
	step int
	// tokens and err are set when the group comes through [trainer.ended], and finished when it has been taken from there.
	tokens   float64
	err      error
	finished bool
}

func (t *trainer) run(ctx context.Context) (measured, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer t.calls.Wait()
	defer cancel()
	var began time.Time
	var trained float64
	t.submit(ctx, t.staleness*t.groups, 1)
	for step := 1; step <= t.warmup+t.steps; step++ {
		if step == t.warmup+1 {
			began = time.Now()
			trained = 0
		}
		tokens, err := t.sample(ctx, step)
		if err == nil {
			err = t.update(ctx, step, tokens)
		}
		if err != nil {
			return measured{}, fmt.Errorf("staleness %d, step %d: %w", t.staleness, step, err)
		}
		trained += tokens
	}
	return measured{time.Since(began) / time.Duration(t.steps), trained / float64(t.steps*t.groups*groupSize)}, nil
}

func (t *trainer) nextRows(n int) (rows []json.RawMessage) {
	for range n {
		rows = append(rows, rowOf(t.seed, t.tasks))
		t.tasks++
	}
	return rows
}

// submit makes one call for each of n new tasks.
func (t *trainer) submit(ctx context.Context, n, step int) {
	for _, row := range t.nextRows(n) {
		g := &submitted{step: step}
		t.untrained = append(t.untrained, g)
		t.calls.Go(func() {
			g.tokens, g.err = tokensOf(t.session.PlayAcrossUpdates(ctx, "", []json.RawMessage{row}, 0))
			t.ended <- g
		})
	}
}

// tokensOf returns the sampled tokens of a batch. It refuses one that lacks a rollout, whose work would be left out.
func tokensOf(b *training.Batch, err error) (float64, error) {
	if err != nil {
		return 0, err
	}
	m := b.Metrics
	if m["rollouts"] != groupSize*m["groups"] || m["rollouts_failed"]+m["truncated"] > 0 {
		return 0, fmt.Errorf("a rollout has failed or was cut: %v", m)
	}
	return m["rollouts"] * m["length/mean"], nil
}

// sample waits for the batch of a step, and returns its sampled tokens.
func (t *trainer) sample(ctx context.Context, step int) (tokens float64, err error) {
	if t.staleness == 0 {
		return tokensOf(t.session.Play(ctx, "", t.nextRows(t.groups), 0))
	}
	t.submit(ctx, t.groups, step)
	for !t.hasBatch(step) {
		g := <-t.ended
		if g.err != nil {
			return 0, g.err
		}
		g.finished = true
	}
	taken := 0
	t.untrained = slices.DeleteFunc(t.untrained, func(g *submitted) bool {
		if !g.finished || taken == t.groups {
			return false
		}
		taken++
		tokens += g.tokens
		return true
	})
	return tokens, nil
}

// hasBatch reports whether enough groups have finished, and among them all that would be too stale for the next step.
func (t *trainer) hasBatch(step int) bool {
	finished := 0
	for _, g := range t.untrained {
		if g.finished {
			finished++
		} else if step-g.step >= t.staleness {
			return false
		}
	}
	return finished >= t.groups
}

// update pauses the job for the time of a training step, in which the servers lose their caches.
func (t *trainer) update(ctx context.Context, step int, tokens float64) error {
	if err := t.session.Pause(ctx); err != nil {
		return err
	}
	for _, s := range t.servers {
		s.ResetCache()
	}
	<-time.After(updateTime + time.Duration(tokens)*trainTime/time.Duration(t.gpus))
	return t.session.Resume(training.Moved{Version: rollout.PolicyVersion(strconv.Itoa(step))})
}
