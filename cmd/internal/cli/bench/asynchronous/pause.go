package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"focus/cmd/internal/training"
	"focus/internal/fake"
	"focus/policy/server"
	"focus/rollout"
)

const (
	pauses = 5
	// samplingTime is how long the job samples before each pause.
	samplingTime = 10 * time.Second
)

// timePauses opens groups on fake servers on the loopback interface, and prints how long some pauses take to begin.
func timePauses(gpus, open int, seed uint64, out io.Writer) (err error) {
	servers := server.Defaults()
	var endpoints []*fake.Endpoint
	for range gpus {
		e, startErr := fake.Start(gpuConfig())
		if startErr != nil {
			return startErr
		}
		defer func() { err = errors.Join(err, e.Close()) }()
		endpoints = append(endpoints, e)
		servers.URLs = append(servers.URLs, e.URL)
	}
	return withJob(servers, nil, func(ctx context.Context, s *training.Session) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		all, ctx := errgroup.WithContext(ctx)
		for place := range open {
			all.Go(func() error {
				return keepOpen(ctx, s, func(n int) json.RawMessage { return rowOf(seed, n*open+place) })
			})
		}
		all.Go(func() error {
			defer cancel()
			return pauseRepeatedly(ctx, s, endpoints, out)
		})
		return all.Wait()
	})
}

// keepOpen asks for one group after another until ctx ends.
func keepOpen(ctx context.Context, s *training.Session, row func(n int) json.RawMessage) error {
	for n := 0; ; n++ {
		_, err := s.PlayAcrossUpdates(ctx, "", []json.RawMessage{row(n)}, 0)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func pauseRepeatedly(ctx context.Context, s *training.Session, servers []*fake.Endpoint, out io.Writer) error {
	var took []time.Duration
	for step := 1; step <= pauses; step++ {
		select {
		case <-time.After(samplingTime):
		case <-ctx.Done():
			return ctx.Err()
		}
		running := openRequests(servers)
		began := time.Now()
		if err := s.Pause(ctx); err != nil {
			return err
		}
		took = append(took, time.Since(began))
		if _, err := fmt.Fprintf(out, "pause %d: %d open requests, begun after %.2f s\n", step, running, took[step-1].Seconds()); err != nil {
			return err
		}
		for _, e := range servers {
			e.ResetCache()
		}
		if err := s.Resume(training.Moved{Version: rollout.PolicyVersion(strconv.Itoa(step))}); err != nil {
			return err
		}
	}
	slices.Sort(took)
	_, err := fmt.Fprintf(out, "median %.2f s, longest %.2f s\n", took[pauses/2].Seconds(), took[pauses-1].Seconds())
	return err
}

func openRequests(servers []*fake.Endpoint) (n int64) {
	for _, e := range servers {
		n += e.Stats().Active
	}
	return n
}
