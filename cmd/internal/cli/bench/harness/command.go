package harness

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"time"
)

// Command is a program that prints one JSON value and exits.
type Command struct {
	Program string
	Args    []string
	// Dir is the working folder. Empty means that of this process.
	Dir string
	// Env is added to the environment of this process.
	Env []string
	// MeasureMemory asks for [Usage].Peak. It costs this process a look at /proc every 50 ms.
	MeasureMemory bool
}

// Usage is what a program and its child processes have used.
type Usage struct {
	// CPU and Wall are in seconds.
	CPU, Wall float64
	// Peak is the most resident memory, in bytes. Only Linux reports it.
	Peak int64
}

// Run runs the program to its end, and reads what it prints into result.
func (c Command) Run(ctx context.Context, result any) (Usage, error) {
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, c.Program, c.Args...)
	cmd.Dir = c.Dir
	cmd.Env = append(cmd.Environ(), c.Env...)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	cmd.WaitDelay = 5 * time.Second
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return Usage{}, err
	}
	peak, err := c.wait(cmd)
	if err != nil {
		return Usage{}, fmt.Errorf("%w: %s", err, Tail(stderr.Bytes()))
	}
	// These times include the children that the process has waited for.
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	usage := Usage{CPU: cpu.Seconds(), Wall: time.Since(began).Seconds(), Peak: peak}
	if err := json.Unmarshal(stdout.Bytes(), result); err != nil {
		return usage, fmt.Errorf("read the output: %w", err)
	}
	return usage, nil
}

// wait waits for the end of a process, and returns its peak memory if that is asked for.
func (c Command) wait(cmd *exec.Cmd) (peak int64, err error) {
	if !c.MeasureMemory {
		return 0, cmd.Wait()
	}
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	tick := time.Tick(50 * time.Millisecond)
	var before int64
	for {
		select {
		case <-tick:
			// A value must be seen twice, because a child shows the memory of its parent until it calls exec.
			now := peakOf(os.DirFS("/proc"), strconv.Itoa(cmd.Process.Pid))
			peak = max(peak, min(before, now))
			before = now
		case err := <-ended:
			return peak, err
		}
	}
}

// Tail returns the end of a program's output, for an error message.
func Tail(output []byte) []byte { return bytes.TrimSpace(output[max(0, len(output)-2000):]) }
