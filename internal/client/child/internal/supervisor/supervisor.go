// Package supervisor is the parent process of one command on the host. When the command ends, or focus does,
// the supervisor kills all that the command has started and removes its folder. On Linux that includes
// processes that have left the command's process group.
//
// Any program that links this package becomes a supervisor if its arguments are [Argument], the folder and the
// command. That happens in init, before the packages that take long to start, so keep the imports few.
package supervisor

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
	// Argument makes a program a supervisor. It ends the command when the pipe at its file descriptor 3 is closed.
	// It exits with the command's code, or with 128 plus the number of the signal that ended the command.
	Argument = "program-supervisor"
	// stopPipe is that file descriptor.
	stopPipe = 3
	// grace is the time between SIGTERM and SIGKILL.
	grace = 2 * time.Second
	// notStarted is the exit code of a shell for a command that cannot be run.
	notStarted = 127
)

func init() {
	if len(os.Args) < 4 || os.Args[1] != Argument {
		return
	}
	folder, command := os.Args[2], os.Args[3:]
	runtime.GOMAXPROCS(1)
	syscall.CloseOnExec(stopPipe)
	code := supervise(os.NewFile(stopPipe, "focus"), command)
	RemoveFolder(folder)
	os.Exit(code)
}

// supervise runs the command and returns its exit code. No process of the command is left then.
func supervise(stop *os.File, command []string) int {
	adoptOrphans()
	attr := &syscall.ProcAttr{Env: os.Environ(), Files: []uintptr{0, 1, 2}, Sys: commandAttributes()}
	pid, err := syscall.ForkExec(command[0], command, attr)
	if err != nil {
		_, _ = fmt.Fprintf(os.Stderr, "start %s: %v\n", command[0], err)
		return notStarted
	}
	go terminateOnClose(stop, pid) // it ends with this process
	status := waitFor(pid)
	_ = syscall.Kill(-pid, syscall.SIGKILL) // an error means that no process is left
	killOrphans()
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}

// terminateOnClose ends the command when focus closes the pipe. The kernel closes it also after kill -9.
func terminateOnClose(stop *os.File, pid int) {
	_, _ = stop.Read(make([]byte, 1)) // nothing is ever written
	_ = syscall.Kill(-pid, syscall.SIGTERM)
	<-time.After(grace)
	_ = syscall.Kill(-pid, syscall.SIGKILL)
	_ = syscall.Kill(pid, syscall.SIGKILL) // it may have left its group
}

// waitFor waits for one process. It also reaps the adopted orphans that end earlier.
func waitFor(pid int) syscall.WaitStatus {
	for {
		var status syscall.WaitStatus
		ended, err := syscall.Wait4(-1, &status, 0, nil)
		if errors.Is(err, syscall.EINTR) {
			continue
		}
		if err != nil || ended == pid {
			return status
		}
	}
}

// killOrphans kills children until none is left, because the children of a killed child become its own.
// It gives up after some time: a process of another user, as after sudo, cannot be killed.
func killOrphans() {
	began := time.Now()
	for time.Since(began) < 10*grace {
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
		// The name of the process can hold blanks and brackets. The state and the parent follow it.
		fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
		if len(fields) > 1 && string(fields[1]) == strconv.Itoa(parent) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// CPUWait returns the longest time for which one of the processes below a process has waited for a CPU.
func CPUWait(parent int) (longest time.Duration) {
	for _, pid := range children(parent) {
		var ran, waited time.Duration
		text, _ := os.ReadFile(fmt.Sprint("/proc/", pid, "/schedstat"))
		_, _ = fmt.Sscan(string(text), &ran, &waited) // without the file, the wait counts as 0
		longest = max(longest, waited, CPUWait(pid))
	}
	return longest
}

// RemoveFolder removes a folder as far as it can, also if a program has made parts of it read-only.
func RemoveFolder(folder string) {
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
