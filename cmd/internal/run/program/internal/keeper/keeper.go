// Package keeper is the parent of one program on the host. When the program ends, or focus does, the keeper
// kills all that the program has started and removes its folder. On Linux that includes processes that
// have left its process group.
//
// Any program that links this package becomes a keeper if its arguments are [Argument], the folder and the
// command. That happens in init, before the packages that take long to start.
package keeper

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
	"time"
)

const (
	// Argument makes a program a keeper. It ends the command when its file descriptor 3 is closed, and then
	// exits with the command's code, or with 128 plus the number of its signal.
	Argument = "program-keeper"
	// grace is the time between SIGTERM and SIGKILL.
	grace = 2 * time.Second
	// notStarted is the exit code of a shell for a command that cannot be run.
	notStarted = 127
)

func init() {
	if len(os.Args) < 4 || os.Args[1] != Argument {
		return
	}
	runtime.GOMAXPROCS(1)
	syscall.CloseOnExec(3)
	code := keep(os.NewFile(3, "focus"), os.Args[3:])
	Remove(os.Args[2])
	os.Exit(code)
}

func keep(focus *os.File, command []string) int {
	pid, err := syscall.ForkExec(command[0], command, &syscall.ProcAttr{Env: os.Environ(), Files: []uintptr{0, 1, 2}, Sys: adopt()})
	if err != nil {
		_, _ = fmt.Fprintf(os.Stderr, "start %s: %v\n", command[0], err)
		return notStarted
	}
	go func() {
		_, _ = focus.Read(make([]byte, 1)) // nothing is ever written
		_ = syscall.Kill(-pid, syscall.SIGTERM)
		<-time.After(grace)
		_, _ = syscall.Kill(-pid, syscall.SIGKILL), syscall.Kill(pid, syscall.SIGKILL)
	}()
	var status syscall.WaitStatus
	for ended := 0; ended != pid && (err == nil || errors.Is(err, syscall.EINTR)); {
		ended, err = syscall.Wait4(-1, &status, 0, nil)
	}
	_ = syscall.Kill(-pid, syscall.SIGKILL) // an error means that no process is left
	sweep()
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}

// sweep kills children until none is left. The children of those become its own. It gives up on a process of another user.
func sweep() {
	for began := time.Now(); time.Since(began) < 10*grace; {
		ended, err := syscall.Wait4(-1, nil, syscall.WNOHANG, nil)
		if errors.Is(err, syscall.ECHILD) {
			return
		}
		if ended == 0 {
			for _, pid := range children(os.Getpid()) {
				_ = syscall.Kill(pid, syscall.SIGKILL)
			}
			<-time.After(5 * time.Millisecond)
		}
	}
}

// children returns the processes with this parent. Without /proc it finds none.
func children(parent int) (pids []int) {
	entries, _ := os.ReadDir("/proc")
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		stat, _ := os.ReadFile("/proc/" + e.Name() + "/stat") // a process can end at any time
		if f := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:]); len(f) > 1 && string(f[1]) == strconv.Itoa(parent) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// Queued returns the longest time for which one of the processes below a process has waited for a CPU.
func Queued(parent int) (longest time.Duration) {
	for _, pid := range children(parent) {
		var ran, waited time.Duration
		text, _ := os.ReadFile(fmt.Sprint("/proc/", pid, "/schedstat"))
		_, _ = fmt.Sscan(string(text), &ran, &waited)
		longest = max(longest, waited, Queued(pid))
	}
	return longest
}

// Remove removes a folder as far as it can, also if a program has made parts of it read-only.
func Remove(folder string) {
	if os.RemoveAll(folder) == nil {
		return
	}
	_ = filepath.WalkDir(folder, func(path string, e fs.DirEntry, _ error) error {
		if e != nil && e.IsDir() {
			_ = os.Chmod(path, 0o700)
		}
		return nil
	})
	_ = os.RemoveAll(folder)
}
