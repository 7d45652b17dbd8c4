package sandbox_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/internal/sandbox"
	"focus/internal/sandbox/internal/cgroup"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

func TestTheShellKeepsItsState(t *testing.T) {
	b := open(t, sandboxtest.Host(t), sandbox.Spec{})
	// The commands build on each other, so they are one test.
	for _, c := range []struct {
		command, want string
		code          int
	}{
		{`pwd; echo "é" >&2; cat`, "/app\né\n", 0},
		{`mkdir "a b"; cd "a b"; x='1 "2'; export Y=$'3\n4'; list=(5 6); f() { echo "f$1"; }; unset PAGER; umask 077`, "", 0},
		{`pwd; echo "$x ${list[1]} ${PAGER-none} $#"; printenv Y x; f 7; umask`, "/app/a b\n1 \"2 6 none 0\n3\n4\nf7\n0077\n", 0},
		{`x=2; exit 3`, "", 3},
		{`echo ${PAGER-none}; IFS=:; unset TERM`, "none\n", 0},
		{`printenv TERM PAGER; unset IFS`, "", 0},
		{`set -eu; trap 'echo bye' EXIT; x=$x$x`, "bye\n", 0},
		{`echo $x; false; echo on; kill -TERM $$`, "22\non\n", 143},
		{"cat <<'END' | wc -c\n" + strings.Repeat("é", 200_000) + "\nEND", "400001\n", 0},
		{`yes | head -1; echo a > /dev/stdout; env | grep -ci focus`, "y\na\n0\n", 1},
	} {
		text, code := try(t, b, c.command)
		require.Equal(t, c.want, text, "%.80s", c.command)
		require.Equal(t, c.code, code, "%.80s", c.command)
	}
}

func TestAProcessInTheBackgroundLivesOnAndPreventsAFork(t *testing.T) {
	b := open(t, sandboxtest.Host(t), sandbox.Spec{})
	require.Equal(t, "a\n", sh(t, b, "mkfifo /tmp/go /tmp/done; (read </tmp/go; seq 100000; echo >/tmp/done; read </tmp/go) & echo a | tee a; exit"))
	// After exit, what it writes is dropped.
	require.Equal(t, "b\n", sh(t, b, "echo >/tmp/go; read </tmp/done; echo b"))
	saved := save(t, b)
	require.Empty(t, saved.Name)
	require.Contains(t, saved.Changes, sandbox.Change{Path: "/app/a"})
	require.NoError(t, b.KillAll(t.Context()))
	require.NotEmpty(t, save(t, b).Name)
}

func TestLongOutputKeepsItsEnds(t *testing.T) {
	r, err := open(t, sandboxtest.Host(t), sandbox.Spec{}).Shell(t.Context(), "seq 100000", 0, 14)
	require.NoError(t, err)
	require.Equal(t, "1\n2\n3\n4100000\n", string(r.Output))
	require.EqualValues(t, 588895-14, r.Omitted)
}

func TestTalkingToAProcess(t *testing.T) {
	p, err := open(t, sandboxtest.Host(t), sandbox.Spec{}).Start(t.Context(), sandbox.Cmd{Args: []string{"sh", "-c", "tac; echo warning >&2"}})
	require.NoError(t, err)
	long := strings.Repeat("a", 3<<20) + "\n"
	_, err = io.WriteString(p, long+"b\n")
	require.NoError(t, err)
	require.NoError(t, p.Close())
	answer, err := io.ReadAll(p)
	require.NoError(t, err)
	require.True(t, string(answer) == "b\n"+long)
	r, err := p.Wait()
	require.NoError(t, err)
	require.Equal(t, "warning\n", string(r.Output))
}

func TestFilesGoInAndOut(t *testing.T) {
	b, ctx := open(t, sandboxtest.Host(t), sandbox.Spec{}), t.Context()
	large := bytes.Repeat([]byte("0123456"), 400_000)
	sh(t, b, "mkdir -p /in/large; mkfifo /tmp/pipe")
	require.NoError(t, b.PutAll(ctx, "/in", fstest.MapFS{
		"large": {Data: large, Mode: 0o644}, "a/run": {Data: []byte("#!/bin/sh\necho ran"), Mode: 0o755}, "link": {Data: []byte("a/run"), Mode: fs.ModeSymlink},
	}))
	require.Equal(t, "ran\n", sh(t, b, "/in/link"))
	got, err := b.Get(ctx, "/in/large", int64(len(large)))
	require.NoError(t, err)
	require.True(t, bytes.Equal(large, got))
	for _, c := range []struct {
		name, path string
		want       error
	}{
		{"a byte too many", "/in/large", sandbox.ErrTooLarge},
		{"a folder", "/in", sandbox.ErrNotExist},
		{"a pipe", "/tmp/pipe", sandbox.ErrNotExist},
		{"nothing", "/no", sandbox.ErrNotExist},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := b.Get(ctx, c.path, int64(len(large)-1))
			require.ErrorIs(t, err, c.want)
		})
	}
	_, err = b.Run(ctx, sandbox.Cmd{Args: []string{"missing"}})
	require.ErrorIs(t, err, sandbox.ErrRefused)
}

func TestLimits(t *testing.T) {
	slowtest.Mark(t)
	t.Run("with the cgroups of this machine", func(t *testing.T) { testLimits(t, sandboxtest.Host(t)) })
	t.Run("without cgroups", func(t *testing.T) { testLimits(t, host(t, sandbox.Config{NoCgroups: true})) })
}

func TestALackOfMemoryOnTheHostIsNoResult(t *testing.T) {
	slowtest.Mark(t)
	h := sandboxtest.Host(t)
	if !h.Cgroups() {
		return // the cause cannot be known; a skip would fail the run as an ordinary user
	}
	jobs, err := filepath.Glob(filepath.Join(h.Dir, "job*"))
	require.NoError(t, err)
	job := cgroup.Of(jobs[0])
	limits := [][2]string{{"memory.limit_in_bytes", "200M"}, {"memory.memsw.limit_in_bytes", "200M"}}
	if job.Unified {
		limits = [][2]string{{"memory.max", "200M"}, {"memory.swap.max", "0"}}
	}
	for i, limit := range limits {
		err := os.WriteFile(filepath.Join(job.Memory, limit[0]), []byte(limit[1]), 0)
		require.True(t, err == nil || i > 0, err) // a kernel need not count swap
	}
	b := open(t, h, sandbox.Spec{})
	_, err = b.Shell(t.Context(), `perl -e '$n = 400e6; $x = "a" x $n'`, 0, 0)
	for _, err := range []error{err, b.Put(t.Context(), "/proc/a", 0o644, nil)} {
		require.ErrorContains(t, err, "no memory left")
		require.True(t, blame.IsShortage(err))
		require.NotErrorIs(t, err, sandbox.ErrEnded)
		require.NotErrorIs(t, err, sandbox.ErrRefused)
	}
}

func testLimits(t *testing.T, h *sandbox.Host) {
	t.Log("cgroups:", h.Cgroups())
	const hold = `x=$(head -c 40M /dev/zero | tr '\0' a); sleep 100`
	for _, c := range []struct {
		name    string
		command string
		time    time.Duration
		limit   sandbox.Limit
		ends    bool
	}{
		{"a loop", "while :; do :; done", 300 * time.Millisecond, sandbox.LimitTime, false},
		{"a flood", "yes", 300 * time.Millisecond, sandbox.LimitTime, false},
		{"a sleep", "sleep 100", 300 * time.Millisecond, sandbox.LimitTime, false},
		{"a stopped process", "kill -STOP $$", 300 * time.Millisecond, sandbox.LimitTime, false},
		{"leaving its group", `exec perl -e '$c = fork or sleep 100; setpgrp $c, $c; setpgrp 0, $c; sleep 100'`, 300 * time.Millisecond, sandbox.LimitTime, false},
		{"memory of several", "for i in {1..8}; do (" + hold + ") & done; wait", 0, sandbox.LimitMemory, false},
		{"memory of one", `perl -e '$n = 400e6; $x = "a" x $n'`, 0, sandbox.LimitMemory, false},
		{"shared memory", `perl -e 'for (1..4) { shmwrite shmget(0, 1e8, 0600), "", 0, 1e8 } sleep 100'`, 0, sandbox.LimitMemory, false},
		{"deleted files", "for i in 3 4 5; do eval \"exec $i>/.a; rm /.a; head -c 3M /dev/zero >&$i\"; done; sleep 100", 0, sandbox.LimitDisk, false},
		{"many files", "for i in {1..9}; do head -c 1M /dev/zero >$i; done", 0, "", true},
		{"writing on", "for ((i = 0; ; i++)); do head -c 100K /dev/zero >$i; sleep 0.01; done", 0, "", true},
		{"a path without end", "for i in {1..40}; do d=$(printf %0100d 0); mkdir $d; cd $d; done", 0, "", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := open(t, h, sandbox.Spec{Memory: 256 << 20, Disk: 8 << 20})
			defer b.Close()
			r, err := b.Shell(t.Context(), c.command, c.time, 0)
			if c.ends {
				require.ErrorIs(t, err, sandbox.ErrEnded)
				return
			}
			if c.name == "shared memory" && errors.Is(err, sandbox.ErrEnded) {
				return // the kernel has ended the init process too
			}
			require.NoError(t, err)
			require.Equal(t, c.limit, r.Limit, "%s", r.Output)
			if c.name != "shared memory" { // it outlives its processes
				require.Equal(t, "on\n", sh(t, b, "echo on"))
			}
		})
	}
	t.Run("waiting for focus", func(t *testing.T) {
		p, err := open(t, h, sandbox.Spec{}).Start(t.Context(), sandbox.Cmd{Args: []string{"cat"}, Time: 500 * time.Millisecond})
		require.NoError(t, err)
		other, err := open(t, h, sandbox.Spec{}).Shell(t.Context(), "sleep 100", time.Second, 0)
		require.NoError(t, err)
		require.Equal(t, sandbox.LimitTime, other.Limit)
		require.NoError(t, p.Close())
		r, err := p.Wait()
		require.NoError(t, err)
		require.Empty(t, r.Limit)
	})
	t.Run("processes", func(t *testing.T) {
		b := open(t, h, sandbox.Spec{Processes: 40})
		r, err := b.Run(t.Context(), sandbox.Cmd{Args: []string{"sh", "-c", "for i in $(seq 60); do sleep 100 & done"}})
		require.NoError(t, err)
		require.Contains(t, string(r.Output), "fork")
	})
}

func TestCommandsSeeTheCoresOfTheirSandbox(t *testing.T) {
	slowtest.Mark(t)
	h := sandboxtest.Host(t)
	for _, c := range []struct {
		name string
		cpus float64
		want int
	}{
		{"no limit", 0, runtime.NumCPU()},
		{"a fraction", 0.5, 1},
		{"one", 1, 1},
		{"more than the machine has", 1e6, runtime.NumCPU()},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := open(t, h, sandbox.Spec{CPUs: c.cpus})
			require.Equal(t, fmt.Sprintln(c.want), sh(t, b, "nproc"))
		})
	}
	t.Run("commands that run at once", func(t *testing.T) {
		spec := sandbox.Spec{CPUs: 1}
		const show = "grep Cpus_allowed_list /proc/self/status"
		waiting := open(t, h, spec)
		sh(t, waiting, "sleep 100 &")
		// A shell that waits must leave the core of its last command, whichever that was.
		for range min(2, runtime.NumCPU()-1) * 2 {
			p, err := open(t, h, spec).Start(t.Context(), sandbox.Cmd{Args: []string{"sh", "-c", show}})
			require.NoError(t, err)
			taken, err := io.ReadAll(p)
			require.NoError(t, err)
			require.NotEqual(t, string(taken), sh(t, waiting, show))
			_, err = p.Wait()
			require.NoError(t, err)
		}
	})
}

func TestOnlyPingGetsARawSocket(t *testing.T) {
	slowtest.Mark(t)
	b := open(t, sandboxtest.Host(t), sandbox.Spec{})
	for _, c := range []struct{ name, familyTypeProtocol, want string }{
		{"TCP", "2, 1, 0", "yes"},
		{"UDP", "2, 2, 0", "yes"},
		{"raw ICMP", "2, 3, 1", "yes"},
		{"ICMP without rights", "2, 2, 1", "yes"},
		{"raw TCP", "2, 3, 6", "no"},
		{"packets by their type", "2, 10, 1", "no"},
		{"packets by their family", "17, 3, 0", "no"},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.Equal(t, c.want, sh(t, b, `perl -e 'print socket(S, `+c.familyTypeProtocol+`) ? "yes" : "no"'`))
		})
	}
}
