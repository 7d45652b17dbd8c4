package batches

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"time"

	"focus/cmd/internal/cli/bench/harness"
)

// routerVersion is the release of vllm-router whose flags are used here.
const routerVersion = "0.2.0"

// hasRouter is a script that exits with 0 if vllm-router has the version in its argument.
const hasRouter = "import sys, importlib.metadata as m; sys.exit(m.version('vllm-router') != sys.argv[1])"

// programFlags switch on the router's scheduling of conversations. It is told the size of the cache and the
// costs of the simulated GPU, and its default times are divided by the speed.
func programFlags(w workload, speed float64) []string {
	config := fmt.Sprintf(`{"program_scheduling_enable_key": "auto", "global_queue": true, "binding_strategy": "least_program_count",
		"token_capacity_per_dp_rank": %d, "max_active_programs_per_target": 256, "metrics_interval_seconds": %g, "max_acting_ttl_seconds": %g,
		"prefill_cost_model": {"intercept_seconds": %[4]g, "linear_seconds_per_1k_tokens": %[5]g, "quadratic_seconds_per_1k_tokens_squared": 0, "decode_throughput_alpha": 0.15},
		"decode_throughput_model": {"fixed_step_seconds": %[4]g, "batch_step_seconds_per_request": %[6]g, "context_step_seconds_per_token": %[7]g}}`,
		w.cache, 1/speed, 10/speed, 6e-3/speed, 35e-3/speed, 35e-6/speed, 55e-9/speed)
	return []string{"--enable-program-scheduling", "--program-scheduling-config-json", config}
}

// playRouted plays the loop through a router with these flags.
func (r *runner) playRouted(ctx context.Context, w workload, urls, flags []string) error {
	ports, err := r.ports.take(2)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var output bytes.Buffer
	router := exec.CommandContext(ctx, r.router, slices.Concat([]string{
		"-m", "vllm_router.launch_router", "--log-level", "error", "--worker-startup-check-interval", "1",
		"--host", "127.0.0.1", "--port", ports[0], "--prometheus-host", "127.0.0.1", "--prometheus-port", ports[1], "--worker-urls",
	}, urls, flags)...)
	router.Stdout = &output
	router.Stderr = &output
	router.WaitDelay = time.Second
	if err := router.Start(); err != nil {
		return err
	}
	ended := make(chan struct{})
	go func() {
		err := router.Wait()
		stop(fmt.Errorf("the router has ended (%v): %s", err, harness.Tail(output.Bytes())))
		close(ended)
	}()
	defer func() {
		stop(nil)
		<-ended
	}()
	url := "http://127.0.0.1:" + ports[0]
	err = await(ctx, url+"/v1/models")
	if err == nil {
		err = r.playLoop(ctx, w, []string{url})
	}
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// await returns when a URL answers.
func await(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	tick := time.Tick(100 * time.Millisecond)
	for {
		if err := harness.Get(ctx, url, nil); err == nil || ctx.Err() != nil {
			return err
		}
		<-tick
	}
}
