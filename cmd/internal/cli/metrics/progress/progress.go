// Package progress turns the progress of a run into metrics. It stands apart so that the viewer, which serves them for
// stored runs, does not depend on the engine.
package progress

import (
	"github.com/prometheus/client_golang/prometheus"

	"focus/internal/batch/rundir"
)

// Send takes one value of the metric focus_NAME. labels has names and values in turns.
type Send = func(kind prometheus.ValueType, name, help string, value float64, labels ...string)

const (
	counter = prometheus.CounterValue
	gauge   = prometheus.GaugeValue
)

// Counts sends the counters and gauges of a run.
func Counts(p rundir.Progress, send Send) {
	send(gauge, "elapsed_seconds", "Time of the run, also before it was resumed.", p.Elapsed)
	send(gauge, "rollouts_expected", "Rollouts of the whole job; 0 if that is not known.", float64(p.Rollouts))
	InFlight(p, send)
	send(counter, "rollouts_failed_total", "Rollouts that ended with a failure of the infrastructure.", float64(p.Failed))
	send(counter, "rollouts_scored_total", "Rollouts with a reward.", float64(p.Scored))
	send(counter, "reward_positive_total", "Sum of the rewards above 0.", p.Reward+p.Negative)
	send(counter, "reward_negative_total", "Sum of the rewards below 0, without its sign.", p.Negative)
	send(counter, "rollouts_solved_total", "Rollouts with a reward above 0.", float64(p.Solved))
	if p.Successes.Scored == p.Scored {
		send(counter, "rollouts_succeeded_total", "Rollouts with a reward above search.solved_above.", p.Successes.Sum())
	}
	send(counter, "turns_total", "Turns, also those of folds.", float64(p.Turns))
	send(counter, "generated_tokens_total", "Sampled tokens.", float64(p.Tokens))
	send(counter, "prompt_tokens_total", "Tokens of the prompts that were sent.", float64(p.PromptTokens))
	send(counter, "tool_calls_total", "Tool calls that ran.", float64(p.ToolCalls))
	send(counter, "retries_total", "Rollouts that were generated again after a failure.", float64(p.Retries))
	send(counter, "folds_total", "Rewrites of the context, with or without notes.", float64(p.Folds.Count))
	send(counter, "folds_measured_total", "Folds whose tokens are known.", float64(p.Folds.Measured))
	send(counter, "folds_cut_total", "Folds whose notes were truncated; see context.max_reply_tokens.", float64(p.Folds.Cut))
	send(counter, "fold_requests_shortened_total", "Requests for notes that lacked a part of the conversation.", float64(p.Folds.Shortened))
	send(counter, "folds_freed_nothing_total", "Folds that did not shorten the context, or whose notes left it above the trigger.", float64(p.Folds.FreedNothing))
	send(counter, "fold_tokens_before_total", "Tokens of the contexts before their folds; divide it by focus_folds_measured_total.", float64(p.Folds.Before))
	send(counter, "fold_tokens_after_total", "Tokens of the contexts after their folds; divide it by focus_folds_measured_total.", float64(p.Folds.After))
	workers := map[string]int{}
	for _, w := range p.Workers {
		workers[w.State]++
	}
	for state, n := range workers {
		send(gauge, "workers", "Workers of the run, by their state.", float64(n), "state", state)
	}
	for reason, n := range p.Stops {
		send(counter, "rollouts_ended_total", "Finished rollouts, by the reason why they ended.", float64(n), "reason", string(reason))
	}
	for cause, n := range p.Failures {
		send(counter, "failures_total", "Failed tries, by their cause.", float64(n), "cause", cause)
	}
	for cause, n := range p.Visible {
		send(counter, "mistakes_total", "Mistakes of the model that it got a message about, by their cause.", float64(n), "cause", cause)
	}
}

// Stored sends all that the viewer serves for the run in a folder.
func Stored(dir string, p rundir.Progress, send Send) {
	running := 0.0
	if rundir.Running(dir) {
		running = 1
	}
	send(gauge, "running", "1 while a process writes the run.", running)
	p.Negative = max(p.Negative, -p.Reward) // the runs of older releases have only the sum
	Counts(p, send)
	Servers(p, send)
	// Only the viewer has this name, because promtool refuses the word "summary" in it.
	send(counter, "unused_summary_tokens_total", "Tokens of background summaries that no rollout has used.", float64(p.UnusedSummaries.Tokens))
}

// InFlight sends the number of running rollouts, which a worker has too.
func InFlight(p rundir.Progress, send Send) {
	send(gauge, "rollouts_in_flight", "Rollouts that are being generated now.", float64(p.InFlight))
}

// Servers sends the state and the counts of each server of the policy.
func Servers(p rundir.Progress, send Send) {
	latest := map[string]int{} // a server is listed again when its password changes
	for i, s := range p.Servers {
		latest[s.URL] = i
	}
	for url, i := range latest {
		s := p.Servers[i]
		send(gauge, "server_state", "1 for the state of a server of the policy.", 1, "server", url, "state", s.State)
		send(counter, "server_requests_total", "Attempts that were sent to a server.", float64(s.Requests), "server", url)
		send(counter, "server_failed_total", "Attempts without a usable reply.", float64(s.Failed), "server", url)
		send(counter, "server_ejections_total", "How often a server went down.", float64(s.Ejections), "server", url)
		send(counter, "server_prompt_tokens_total", "Tokens of the prompts that a server answered.", float64(s.PromptTokens), "server", url)
		send(counter, "server_cached_tokens_total", "Prompt tokens that a server reported as cached.", float64(s.CachedTokens), "server", url)
		send(counter, "server_generated_tokens_total", "Tokens that a server sampled.", float64(s.GeneratedTokens), "server", url)
		send(gauge, "server_open_requests", "Requests that a server has now.", float64(s.Open), "server", url)
		send(gauge, "server_request_limit", "Requests that a server may have at once.", float64(s.Limit), "server", url)
	}
}
