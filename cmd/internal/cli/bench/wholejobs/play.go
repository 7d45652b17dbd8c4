package wholejobs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"focus/cmd/internal/cli/bench/harness"
	"focus/internal/batch/rundir"
)

// connections is the most requests that focus and the raw client have open at once.
const connections = 512

// command returns the environment and the measurements that all players have.
func (r *runner) command() harness.Command {
	return harness.Command{
		Dir: r.harness.Dir,
		// Pools of threads only cost the peers CPU time here.
		Env:           []string{"TOKENIZERS_PARALLELISM=false", "OMP_NUM_THREADS=1", "HF_HUB_OFFLINE=1", "DO_NOT_TRACK=1"},
		MeasureMemory: true,
	}
}

func (r *runner) playFocus(ctx context.Context, w workload, url string) (one run, err error) {
	out := filepath.Join(r.harness.Dir, "run")
	defer func() { err = errors.Join(err, os.RemoveAll(out)) }()
	if err := r.harness.WriteTasks(w.tasks, w.taskRow); err != nil {
		return one, err
	}
	keys := []string{
		fmt.Sprintf("policy={kind: server, url: %q, tokenizer: %q}", url, w.model.dir),
		fmt.Sprint("run.concurrency=", w.concurrency),
	}
	if w.name != screens { // pictures need the other route
		keys = append(keys, "policy.dialect=vllm", fmt.Sprint("policy.connections=", connections))
	}
	if w.maxTokens > 0 {
		keys = append(keys, fmt.Sprint("agent.max_tokens=", w.maxTokens))
	}
	sum, usage, err := r.harness.RunFocus(ctx, harness.Job{File: w.file, Out: out, Keys: keys, Tasks: w.tasks}, r.command())
	if err != nil {
		return one, err
	}
	one = run{
		Rollouts: sum.Finished, Turns: sum.Turns, Generated: sum.Tokens, Prompt: sum.PromptTokens, Stored: int64(sum.Verified.Tokens),
		Usage:    usage,
		rowBytes: sum.Verified.Bytes,
	}
	one.logBytes, err = sizeOf(filepath.Join(out, "replies"))
	if err != nil {
		return one, err
	}
	if w.pictures {
		if err := one.countPictures(out); err != nil {
			return one, err
		}
	}
	one.InFlight, err = mostInFlight(out)
	return one, err
}

func (r *runner) playPython(p pythonPeer) func(context.Context, workload, string) (run, error) {
	return func(ctx context.Context, w workload, url string) (one run, err error) {
		out := filepath.Join(r.harness.Dir, "rows")
		defer func() { err = errors.Join(err, os.RemoveAll(out)) }()
		if err := r.harness.WriteTasks(w.tasks, w.taskRow); err != nil {
			return one, err
		}
		settings, err := json.Marshal(map[string]any{"url": url, "tokenizer": w.model.dir, "max_tokens": w.maxTokens, "concurrency": w.concurrency, "out": out})
		if err != nil {
			return one, err
		}
		var result struct {
			Work
			StartCPU float64 `json:"start_s"`
		}
		c := r.command()
		c.Program = r.peerPythons[p.name]
		c.Args = []string{"-c", "from " + p.module + " import main; main()", string(settings)}
		one.Usage, err = c.Run(ctx, &result)
		if err != nil {
			return one, err
		}
		one.Work = result.Work
		// verifiers plays only some of the tasks, so its imports and its tokenizer would weigh too much.
		one.CPU -= result.StartCPU
		one.rowBytes, err = sizeOf(out)
		return one, err
	}
}

func mostInFlight(run string) (most int64, err error) {
	metrics, err := os.ReadFile(filepath.Join(run, "metrics.jsonl"))
	for line := range bytes.Lines(metrics) {
		var p rundir.Progress
		if err := json.Unmarshal(line, &p); err != nil {
			return 0, fmt.Errorf("metrics.jsonl: %w", err)
		}
		most = max(most, p.InFlight)
	}
	return most, err
}

// sizeOf returns the bytes of a file, or of all files of a folder.
func sizeOf(path string) (size int64, err error) {
	err = filepath.Walk(path, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			size += info.Size()
		}
		return err
	})
	return size, err
}
