package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"focus/cmd/internal/job"
	"focus/internal/fake"
)

// group is the number of rollouts of a task in a large run.
const group = 8

// large measures a run with one reply in each rollout: how much memory it takes, how long it takes to
// continue after a kill at 90 %, and how long it takes to try another reward on it.
func large(ctx context.Context, root string, rollouts int, w io.Writer) error {
	root, err := filepath.Abs(root)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "killloop")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := writeQuestions(dir, rollouts/group); err != nil {
		return err
	}
	url, shut, err := serve(ctx, root, "chain:200", "100ms")
	if err != nil {
		return err
	}
	defer shut()
	m := &measured{dir: dir, url: url, w: w}
	m.args = []string{
		"run", "job.yaml", "--json", "--quiet", "--out", "a", "--resume",
		"--set", "policy={kind: vllm, url: " + url + ", tokenizer: " + filepath.Join(root, "policy/tinylm/model") + "}",
	}
	if err := m.until90(ctx, rollouts); err != nil {
		return err
	}
	if err := m.resume(ctx); err != nil {
		return err
	}
	return m.otherReward(ctx)
}

// writeQuestions writes a job with its tasks and two rewards.
func writeQuestions(dir string, tasks int) error {
	var rows bytes.Buffer
	for i := range tasks {
		letter := string(rune('a' + i%26))
		fmt.Fprintf(&rows, "{\"id\": %d, \"prompt\": \"Write a text without the letter %s.\", \"answer\": %q}\n", i, letter, letter)
	}
	for name, text := range map[string]string{
		"tasks.jsonl": rows.String(),
		"job.yaml":    fmt.Sprintf("tasks: tasks.jsonl\nreward: score.py\npolicy: tinylm\nsearch: {kind: group, size: %d}\n", group),
		"score.py":    "def score(response, answer):\n    return float(answer not in response)\n",
		"close.py":    "def score(response, answer):\n    return 1 - response.count(answer) / max(1, len(response))\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// measured is a large run.
type measured struct {
	dir, url string
	args     []string
	w        io.Writer
}

func (m *measured) start(ctx context.Context, out io.Writer, more ...string) (*exec.Cmd, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	c := exec.CommandContext(ctx, self, append(m.args, more...)...)
	c.Dir, c.Stdout, c.Stderr, c.Env = m.dir, out, os.Stderr, append(os.Environ(), asFocus+"=1")
	return c, c.Start()
}

// until90 plays 90 % of the rollouts, and kills the process.
func (m *measured) until90(ctx context.Context, rollouts int) error {
	c, err := m.start(ctx, io.Discard)
	if err != nil {
		return err
	}
	began := time.Now()
	for _, percent := range []int{10, 50, 90} {
		if err := m.answered(ctx, int64(rollouts*percent/100)); err != nil {
			return errors.Join(err, c.Process.Kill(), c.Wait())
		}
		rss, cpu := usage(c.Process.Pid)
		fmt.Fprintf(m.w, "%d %% of %d rollouts after %.1f s and %.1f s of CPU time: %d MiB\n", percent, rollouts, time.Since(began).Seconds(), cpu, rss)
	}
	if err := c.Process.Kill(); err != nil {
		return err
	}
	if err := c.Wait(); !killed(err) {
		return fmt.Errorf("the run ended before it was killed: %w", err)
	}
	return nil
}

// fresh is the number of replies after which new rollouts play. The first ones are the questions with
// which focus checks a server.
const fresh = 100

func (m *measured) resume(ctx context.Context) error {
	before, err := m.stats(ctx)
	if err != nil {
		return err
	}
	var out bytes.Buffer
	began := time.Now()
	c, err := m.start(ctx, &out)
	if err != nil {
		return err
	}
	if err := m.answered(ctx, before.Answered+fresh); err != nil {
		return errors.Join(err, c.Process.Kill(), c.Wait())
	}
	_, cpu := usage(c.Process.Pid)
	fmt.Fprintf(m.w, "resumed: new rollouts play after %.1f s and %.1f s of CPU time\n", time.Since(began).Seconds(), cpu)
	return m.end(c, &out, began)
}

func (m *measured) otherReward(ctx context.Context) error {
	var out bytes.Buffer
	began := time.Now()
	c, err := m.start(ctx, &out, "--reuse", "a", "--out", "b", "--set", "reward=close.py")
	if err != nil {
		return err
	}
	fmt.Fprintln(m.w, "another reward:")
	return m.end(c, &out, began)
}

// end waits for the process and prints what it did.
func (m *measured) end(c *exec.Cmd, out *bytes.Buffer, began time.Time) error {
	if err := c.Wait(); err != nil {
		return err
	}
	var sum job.Summary
	if err := json.Unmarshal(out.Bytes(), &sum); err != nil {
		return err
	}
	u := c.ProcessState.SysUsage().(*syscall.Rusage)
	fmt.Fprintf(m.w, "  complete after %.1f s and %.1f s of CPU time, at most %d MiB: %d rollouts, mean reward %.3f; %d replies from a log, %d from the server\n",
		time.Since(began).Seconds(), (c.ProcessState.UserTime() + c.ProcessState.SystemTime()).Seconds(), u.Maxrss>>10,
		sum.Finished, sum.Reward/float64(sum.Scored), sum.Replies.Replayed, sum.Replies.Asked)
	return nil
}

// answered waits until the server has given so many replies.
func (m *measured) answered(ctx context.Context, n int64) error {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		s, err := m.stats(ctx) // it fails when ctx has ended
		if err != nil || s.Answered >= n {
			return err
		}
		<-tick.C
	}
}

func (m *measured) stats(ctx context.Context) (s fake.Stats, err error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, m.url+"/stats", nil)
	if err != nil {
		return s, err
	}
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		return s, err
	}
	defer a.Body.Close()
	return s, json.NewDecoder(a.Body).Decode(&s)
}

// usage returns the memory of a process in MiB and its CPU time in seconds, without its Python
// processes. Both are 0 if the system has no /proc.
func usage(pid int) (rss int, cpu float64) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, 0
	}
	// The fields after the name are counted from 3; see proc(5).
	f := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
	at := func(n int) int { v, _ := strconv.Atoi(f[n-3]); return v }
	return at(24) * os.Getpagesize() >> 20, float64(at(14)+at(15)) / 100
}
