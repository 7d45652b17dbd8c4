package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"focus/cmd/internal/e2e/seeded"
	"focus/cmd/internal/job"
	"focus/internal/fake"
)

var chance = seeded.New()

// victim is a job that is killed.
type victim struct {
	name, file string
	set        []string
	// served jobs ask a fake server instead of the embedded model.
	served bool
}

func jobs() []victim {
	return []victim{
		{name: "group", file: "examples/quickstart.yaml", set: []string{"tasks.count=8", "search.size=4"}},
		{name: "tree", file: "examples/search/tree-grpo.yaml", set: []string{"tasks.count=3"}},
		{name: "fold", file: "examples/folds/summarize.yaml", set: []string{"tasks.count=2", "search.size=2"}},
		// These have several files, so some tasks are finished before a kill and others are not.
		{name: "group, server", file: "examples/quickstart.yaml", set: []string{"output.shard_mib=1", "run.concurrency=64"}, served: true},
		{name: "tree, server", file: "examples/search/tree-grpo.yaml", set: []string{"output.shard_mib=1", "run.concurrency=16"}, served: true},
	}
}

// loop kills the jobs until there were enough kills. Several jobs run at the same time.
func loop(ctx context.Context, root string, jobs []victim, kills int, w io.Writer) error {
	tmp, err := os.MkdirTemp("", "killloop")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	url, shut, err := serve(ctx, root, "chain:16", "20ms")
	if err != nil {
		return err
	}
	defer shut()
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(runtime.NumCPU())
	for i, v := range jobs {
		args := []string{"run", v.file, "--json", "--quiet"}
		for _, s := range v.set {
			args = append(args, "--set", s)
		}
		if v.served {
			args = append(args, "--set", "policy={kind: vllm, url: "+url+", tokenizer: policy/tinylm/model}")
		}
		k := &killer{root: root, tmp: filepath.Join(tmp, strconv.Itoa(i)), args: args}
		all.Go(func() error {
			began := time.Now()
			if err := k.until(ctx, (kills+len(jobs)-1)/len(jobs)); err != nil {
				return fmt.Errorf("%s: %w", v.name, err)
			}
			_, err := fmt.Fprintf(w, "%-14s %d kills, %d of them while a file was finished, in %d runs and %.0f s; each run is equal to the one that was not killed; %d replies came from the log\n",
				v.name, k.kills, k.sealing, k.runs, time.Since(began).Seconds(), k.replayed)
			return err
		})
	}
	return all.Wait()
}

// serve starts a fake server whose replies depend only on the prompt and the seed.
func serve(ctx context.Context, root, reply, latency string) (url string, shut func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	r, w := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		args := []string{"-tokenizer", filepath.Join(root, "policy/tinylm/model"), "-reply", reply, "-fixed", latency, "-jitter", latency}
		code := fake.Main(ctx, args, w, os.Stderr)
		w.CloseWithError(fmt.Errorf("the fake server ended with code %d", code))
	}()
	line, err := bufio.NewReader(r).ReadString('\n')
	return strings.TrimSpace(line), func() { cancel(); <-done }, err
}

// killer kills one job.
type killer struct {
	root, tmp string
	args      []string
	// sealing counts the kills that came while a file with rows was finished.
	kills, sealing, runs int
	replayed             int64
}

// until kills runs of the job until there were enough kills.
func (k *killer) until(ctx context.Context, kills int) error {
	began := time.Now()
	want, _, err := k.life(ctx, "whole", time.Hour, false)
	if err != nil {
		return err
	}
	whole := time.Since(began)
	for k.kills < kills {
		k.runs++
		dir := fmt.Sprintf("run%d", k.runs)
		var got *job.Summary
		// The time until the kill grows with each life, because a busy machine can need more time to
		// start than the whole run took before.
		for longest, life := whole, 1; got == nil; longest, life = longest+whole/4, life+1 {
			var dead bool
			sealing := life%3 == 0
			if got, dead, err = k.life(ctx, dir, time.Duration(chance.Int64N(int64(longest))), sealing); err != nil {
				return err
			}
			if dead {
				k.kills++
			}
			if dead && sealing {
				k.sealing++
			}
		}
		k.replayed += got.Replies.Replayed
		if err := same(want, got); err != nil {
			return fmt.Errorf("run %d: %w", k.runs, err)
		}
		if err := os.RemoveAll(filepath.Join(k.tmp, dir)); err != nil {
			return err
		}
	}
	return os.RemoveAll(filepath.Join(k.tmp, "whole"))
}

// same compares a run that was killed with one that was not. The digest covers every row.
func same(want, got *job.Summary) error {
	if want.Verified.Digest != got.Verified.Digest || !got.Verified.OK() {
		return fmt.Errorf("the digest is %s, want %s; problems: %v", got.Verified.Digest, want.Verified.Digest, got.Verified.Problems)
	}
	// The order of the groups decides how rewards are rounded.
	got.Reward = want.Reward
	if got.Seconds.Rollouts != want.Seconds.Rollouts {
		return fmt.Errorf("the account has %d rollouts, want %d", got.Seconds.Rollouts, want.Seconds.Rollouts)
	}
	got.Seconds = want.Seconds // the times differ between equal runs
	if got.Written != want.Written || !reflect.DeepEqual(got.Tally, want.Tally) {
		return fmt.Errorf("the counts are %+v %+v, want %+v %+v", got.Written, got.Tally, want.Written, want.Tally)
	}
	return nil
}

// life runs or resumes the job, and kills it after some time, or when it has finished a file with rows
// and has not yet listed it. There is a summary if the job was complete before that.
func (k *killer) life(ctx context.Context, dir string, after time.Duration, sealing bool) (sum *job.Summary, dead bool, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, false, err
	}
	dir = filepath.Join(k.tmp, dir)
	var out, errs bytes.Buffer
	c := exec.CommandContext(ctx, self, append(k.args, "--resume", "--out", dir)...)
	c.Dir, c.Stdout, c.Stderr, c.Env = k.root, &out, &errs, append(os.Environ(), asFocus+"=1")
	if err := c.Start(); err != nil {
		return nil, false, err
	}
	ended, killer := make(chan struct{}), sync.WaitGroup{}
	killer.Go(func() {
		if sealing {
			waitForFile(filepath.Join(dir, "shards"), ended)
		} else {
			select {
			case <-time.After(after):
			case <-ended:
			}
		}
		_ = c.Process.Kill() // it does nothing after the end of the process
	})
	err = c.Wait()
	close(ended)
	killer.Wait()
	if killed(err) && ctx.Err() == nil {
		return nil, true, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("%w: %s", err, errs.String())
	}
	sum = &job.Summary{}
	return sum, false, json.Unmarshal(out.Bytes(), sum)
}

// killed reports whether a process ended because of SIGKILL.
func killed(err error) bool {
	dead, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return false
	}
	s, ok := dead.Sys().(syscall.WaitStatus)
	return ok && s.Signal() == syscall.SIGKILL
}

// waitForFile returns when a new file with rows gets its final name in dir, or when the process has ended.
func waitForFile(dir string, ended <-chan struct{}) {
	finished := func() int {
		names, _ := filepath.Glob(filepath.Join(dir, "*.arrows"))
		return len(names)
	}
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for before := finished(); finished() <= before; before = min(before, finished()) {
		select {
		case <-tick.C:
		case <-ended:
			return
		}
	}
}
