package job

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"

	"focus/agent"
	"focus/internal/batch/wiring"
)

// These are the largest values of run.concurrency and of the number of tasks. A larger value is taken for a typing
// error.
const (
	maxConcurrency = 200_000
	maxTasks       = 50_000_000
	// maxFileMiB is the largest size whose bytes still fit into an int.
	maxFileMiB = math.MaxInt >> 20
)

// Validate reports every value that is not allowed, with its key.
func (c Config) Validate() error {
	var errs []error
	if !c.Env.Given() {
		errs = append(errs, errors.New("env: is missing: name an environment, for example `env: {kind: calculator}`, or a reward for single replies, for example `reward: score.py`"))
	}
	if !c.Policy.Given() {
		errs = append(errs, errors.New("policy: is missing: name a model, for example `policy: {kind: local}`"))
	}
	if c.Name != "" && !filepath.IsLocal(c.Name) {
		errs = append(errs, fmt.Errorf("name: %s leads out of the folder runs: use a plain name, and choose the output folder with output.dir", c.Name))
	}
	errs = append(errs, c.checkNotNegative(), c.Sandbox.check(), c.Tasks.Start.Check(), c.Outages.Validate())
	if err := c.Output.LargeColumns.Validate(); err != nil {
		errs = append(errs, fmt.Errorf("output.%w", err))
	}
	if err := c.Output.Compression.Validate(); err != nil {
		errs = append(errs, fmt.Errorf("output.%v", err))
	}
	errs = append(errs, c.checkNotTooLarge(), c.Run.checkMonitoring())
	if c.Run.Drain < 0 {
		errs = append(errs, fmt.Errorf("run.drain: %s is less than 0; to stop at once, use 1ms", c.Run.Drain))
	}
	var limits agent.Config
	c.Agent.copyTo(&limits)
	errs = append(errs, wiring.CheckLimits(limits), wiring.CheckSampling(c.Sampling.paramsWithTop()))
	return errors.Join(errs...)
}

// intKey is a key of a job whose value is a whole number.
type intKey struct {
	key   string
	value int
}

func (c Config) checkNotNegative() error {
	tasks := []intKey{
		{"tasks.count", c.Tasks.Count},
		{"tasks.offset", c.Tasks.Offset},
		{"tasks.epochs", c.Tasks.Epochs},
		{"tasks.max_rest", c.Tasks.MaxRest},
		{"tasks.max_prompt_tokens", c.Tasks.MaxPromptTokens},
	}
	runAndOutput := []intKey{
		{"run.concurrency", c.Run.Concurrency},
		{"output.batch_rows", c.Output.BatchRows},
		{"output.batch_mib", c.Output.BatchMiB},
		{"output.shard_mib", c.Output.ShardMiB},
		{"output.max_mib", c.Output.MaxMiB},
	}
	var errs []error
	for _, n := range slices.Concat(tasks, runAndOutput) {
		if n.value < 0 {
			errs = append(errs, fmt.Errorf("%s: %d is less than 0", n.key, n.value))
		}
	}
	return errors.Join(errs...)
}

func (c Config) checkNotTooLarge() error {
	var errs []error
	if c.Run.Concurrency > maxConcurrency {
		errs = append(errs, fmt.Errorf("run.concurrency: %d is more than %d", c.Run.Concurrency, maxConcurrency))
	}
	for _, size := range []intKey{{"output.batch_mib", c.Output.BatchMiB}, {"output.shard_mib", c.Output.ShardMiB}} {
		if size.value > maxFileMiB {
			errs = append(errs, fmt.Errorf("%s: %d is more than %d: lower it, or remove the key", size.key, size.value, maxFileMiB))
		}
	}
	if c.Tasks.Epochs > maxTasks {
		errs = append(errs, fmt.Errorf("tasks.epochs: %d is more than %d", c.Tasks.Epochs, maxTasks))
	}
	if c.Tasks.MaxRest > maxTasks {
		errs = append(errs, fmt.Errorf("tasks.max_rest: %d is more than %d", c.Tasks.MaxRest, maxTasks))
	}
	if c.Tasks.Count > maxTasks {
		errs = append(errs, fmt.Errorf("tasks.count: %d is more than %d: split the job", c.Tasks.Count, maxTasks))
	}
	return errors.Join(errs...)
}
