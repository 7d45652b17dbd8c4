package main

import (
	"context"
	"errors"
	"os"

	"focus/cmd/internal/job"
	"focus/cmd/internal/training"
	contexts "focus/context"
	"focus/env"
	"focus/internal/config"
	"focus/internal/fake"
	"focus/policy"
	"focus/policy/scripted"
	"focus/policy/server"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// jobFile has no key that tunes focus.
const jobFile = "{env: game, policy: server, context: summarize, search: group, agent: {max_tokens: 1000, max_steps: 200}}"

// gpuConfig returns a server on one simulated H100.
func gpuConfig() fake.Config {
	return fake.Config{Speed: 1, Interruptible: true, Script: reply, Vocab: scripted.Vocab, EOS: scripted.IMEnd, Encode: scripted.Encode}
}

func registryOf(servers server.Config) *job.Registry {
	type none struct{}
	r := job.NewRegistry()
	config.Register(&r.Envs, "game", "", func(job.Deps, none) (env.Env, error) { return &game{begun: map[rollout.TaskID]int{}}, nil })
	config.Register(&r.Policies, "server", "", func(job.Deps, none) (policy.Policy, error) { return server.New(servers, scripted.NewChat()) })
	config.Register(&r.Managers, "summarize", "", func(job.Deps, none) (contexts.Manager, error) {
		return contexts.NewSummarize(contexts.SummarizeConfig{MaxPromptTokens: foldAbove, InPlace: true})
	})
	config.Register(&r.Strategies, "group", "", func(job.Deps, none) (search.Strategy, error) { return search.Group{Size: groupSize}.Strategy(), nil })
	config.Register(&r.Estimators, "rloo", "", func(job.Deps, none) (job.Estimator, error) {
		return job.EstimatorOf(credit.Estimator{Method: credit.Chain{Base: credit.BaseRLOO}, Options: credit.DefaultOptions()}, nil), nil
	})
	return r
}

// withJob runs the job with further keys on the servers while train runs. train must not return before its calls of the session have.
func withJob(servers server.Config, keys []string, train func(context.Context, *training.Session) error) (err error) {
	plan, err := job.Parse(registryOf(servers), "job.yaml", []byte(jobFile), keys)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "focus-asynchronous-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	session := training.New(training.Config{Version: "0"})
	plan.Mode = job.Trainer{Driver: session}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() {
		_, err := plan.Run(ctx, job.Options{Out: dir, Stop: ctx.Done()})
		session.End(err)
		ended <- err
	}()
	err = train(ctx, session)
	cancel()
	return errors.Join(err, <-ended)
}
