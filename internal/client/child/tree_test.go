package child

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

func TestATreeEndsWithAllItsProcessesAndItsFolder(t *testing.T) {
	// Each process holds the pipe of the output, so the output ends only when all are dead.
	const daemon = `python3 -S -c 'import os, time
os.setsid()
if os.fork() == 0: time.sleep(1000)'`
	for _, c := range []struct {
		name, script   string
		cancel, killed bool
		linuxOnly      bool
		code           int
	}{
		{name: "a process in the background", script: "sleep 1000 & echo ready; exit 3", code: 3},
		{name: "a process that has left the group", script: daemon + "; echo ready", linuxOnly: true},
		{name: "a crash is the command's own end", script: "ulimit -c 0; echo ready; kill -SEGV $$", code: 139},
		{name: "SIGKILL is not", script: "echo ready; kill -KILL $$", killed: true, code: 137},
		{name: "the end of the context", script: "echo ready; exec sleep 1000", cancel: true, killed: true, code: 143},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.linuxOnly && runtime.GOOS != "linux" {
				t.Skip("only Linux has subreapers")
			}
			if strings.Contains(c.script, daemon) {
				slowtest.NeedAnyPython(t)
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			ours, theirs, err := os.Pipe()
			require.NoError(t, err)
			folder := t.TempDir()
			cmd := &exec.Cmd{Args: []string{"/bin/sh", "-c", c.script}, Stdout: theirs}
			tree, err := StartTree(ctx, cmd, folder)
			require.NoError(t, err)
			require.NoError(t, theirs.Close())
			require.Equal(t, "ready", line(t, bufio.NewReader(ours)))
			if c.cancel {
				cancel()
			}

			code, err := tree.Wait()
			require.Equal(t, c.code, code)
			require.Equal(t, c.killed, err != nil, "error: %v", err)
			require.NoDirExists(t, folder)
			_, err = io.ReadAll(ours)
			require.NoError(t, err)
			require.NoError(t, ours.Close())
		})
	}
}
