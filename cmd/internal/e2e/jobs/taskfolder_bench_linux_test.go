package jobs

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/sandbox/sandboxtest"
)

// folderJob is a job whose Harbor tasks each have some files of one size, five in a folder.
type folderJob struct {
	name            string
	tasks, rollouts int
	// under is tests, environment, or Dockerfile for an environment that is built.
	under                  string
	files, bytesOfEachFile int
	// repeated fills the files in place of random bytes.
	repeated string
}

func (j folderJob) write(b *testing.B) string {
	dir := b.TempDir()
	write := func(name string, content []byte) {
		name = filepath.Join(dir, name)
		require.NoError(b, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(b, os.WriteFile(name, content, 0o755))
	}
	folder, place := "tests", "/tests"
	if j.under != "tests" {
		folder, place = "environment", "/app"
	}
	var base string
	if j.under == "Dockerfile" {
		base = sandboxtest.Base(b)
	}
	test := fmt.Sprintf("test -e /app/done && test $(cat %s/d*/* | wc -c) = %d; echo $(($? == 0)) >/logs/verifier/reward.txt", place, j.files*j.bytesOfEachFile)
	for task := range j.tasks {
		in := fmt.Sprintf("tasks/%d/", task)
		write(in+"task.toml", nil)
		write(in+"instruction.md", []byte("Create /app/done."))
		write(in+"solution/solve.sh", []byte("#!/bin/bash\ntouch /app/done"))
		write(in+"tests/test.sh", []byte("#!/bin/bash\n"+test))
		if base != "" {
			write(in+"environment/Dockerfile", []byte("FROM "+base+"\nCOPY . /app"))
		}
		for n := range j.files {
			content := bytes.Repeat([]byte(cmp.Or(j.repeated, " ")), j.bytesOfEachFile)[:j.bytesOfEachFile]
			if j.repeated == "" {
				_, _ = rand.Read(content) // it cannot fail
			}
			write(fmt.Sprintf("%s%s/d%d/%d", in, folder, n/5, n), content)
		}
	}
	write("job.yaml", fmt.Appendf(nil, "{tasks: tasks, env: terminal, policy: tinylm, sandbox: {dir: boxes}, agent: {max_steps: 1, max_tokens: 8}, search: {size: %d}}", j.rollouts))
	return dir
}

var peakMemory = regexp.MustCompile(`VmHWM:\s*(\d+) kB`)

// run returns the peak memory of the job's own process, and the CPU time of all its processes.
func (j folderJob) run(b *testing.B, program, dir string) (megabytes float64, cpu time.Duration) {
	var out, errs bytes.Buffer
	c := exec.Command(program, "run", "job.yaml", "--json", "--out", filepath.Join(b.TempDir(), "run"))
	c.Dir = dir
	c.Stdout = &out
	c.Stderr = &errs
	require.NoError(b, c.Start())
	// The peak that wait4 reports is at least the memory of this process. An ended process has none in /proc.
	for range time.Tick(5 * time.Millisecond) {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.Process.Pid))
		found := peakMemory.FindSubmatch(status)
		if found == nil {
			break
		}
		kB, _ := strconv.ParseFloat(string(found[1]), 64)
		megabytes = kB * 1024 / 1e6
	}
	require.NoError(b, c.Wait(), errs.String())
	require.EqualValues(b, j.tasks*j.rollouts, gjson.Get(out.String(), "scored").Int(), errs.String())
	return megabytes, c.ProcessState.UserTime() + c.ProcessState.SystemTime()
}

// BenchmarkTaskFolders runs whole jobs with the program in $FOCUS, or else with a new build. x-size is the memory
// that a job takes beyond the same job with one byte in each folder, divided by the size of its folders.
func BenchmarkTaskFolders(b *testing.B) {
	sandboxtest.Need(b)
	program := os.Getenv("FOCUS")
	if program == "" {
		program = filepath.Join(b.TempDir(), "focus")
		out, err := exec.Command("go", "build", "-o", program, "focus/cmd/focus").CombinedOutput()
		require.NoError(b, err, string(out))
	}
	for _, j := range []folderJob{
		{"8x10MB/tests/1", 8, 1, "tests", 1, 10e6, ""},
		{"8x10MB/tests/8", 8, 8, "tests", 1, 10e6, ""},
		{"8x10MB/environment/8", 8, 8, "environment", 1, 10e6, ""},
		{"8x10MB/Dockerfile/8", 8, 8, "Dockerfile", 1, 10e6, ""},
		{"8x10MB/text/8", 8, 8, "tests", 10, 1e6, "<td class=\"a\">ä</td>\n"},
		{"8x10MB/zeros/8", 8, 8, "tests", 1, 10e6, "\x00"},
		{"1x100MB/tests/8", 1, 8, "tests", 1, 100e6, ""},
		{"10000files/tests/1", 1, 1, "tests", 10_000, 100, ""},
		{"10000files/tests/4", 1, 4, "tests", 10_000, 100, ""},
		{"10000files/environment/1", 1, 1, "environment", 10_000, 100, ""},
		{"10000files/environment/4", 1, 4, "environment", 10_000, 100, ""},
		{"10000files/Dockerfile/4", 1, 4, "Dockerfile", 10_000, 100, ""},
	} {
		b.Run(j.name, func(b *testing.B) {
			tiny := j
			tiny.files = 1
			tiny.bytesOfEachFile = 1
			base, _ := tiny.run(b, program, tiny.write(b))
			dir := j.write(b)
			var peak float64
			var cpu time.Duration
			for b.Loop() {
				megabytes, spent := j.run(b, program, dir)
				peak = max(peak, megabytes)
				cpu += spent
			}
			b.ReportMetric(base, "tiny-MB")
			b.ReportMetric(peak, "peak-MB")
			b.ReportMetric((peak-base)*1e6/float64(j.tasks*j.files*j.bytesOfEachFile), "x-size")
			b.ReportMetric(cpu.Seconds()/float64(b.N*j.tasks*j.rollouts), "cpu-s/rollout")
		})
	}
}
