package initproc

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// process is a command from its start until focus has waited for it.
type process struct {
	limit time.Duration
	// stdin and stdout are the ends of the pipes that stay here. stdout is nil unless the command is interactive.
	stdin, stdout *os.File
	output        *output
	// shell is nil unless the command has Shell. stdin and output then belong to the shell.
	shell *shell
	// ended is closed when exit is complete. initProcess.mu guards the rest.
	ended chan struct{}
	exit  Exit
	// used is the time that counts against limit. lastCPU is the CPU time of the sandbox when it was last updated.
	used, lastCPU time.Duration
	// began is the start of the command, and lastUpdate the moment of that update.
	began, lastUpdate time.Time
	// waiters is above 0 while focus waits for the command. Otherwise the command may be waiting for focus, which is not its time.
	waiters atomic.Int32
}

func (p *process) running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// startClock lets the time of the command count from this census on.
func (p *process) startClock(c census) {
	p.lastCPU = c.cpu
	p.began = time.Now()
	p.lastUpdate = p.began
}

func (p *process) end(status syscall.WaitStatus, usage syscall.Rusage) {
	p.exit.Code = status.ExitStatus()
	if status.Signaled() {
		p.exit.Code = 128 + int(status.Signal())
	}
	p.exit.CPU = time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	close(p.ended)
}

// pipes are opened for one command. err is set if one could not be opened.
type pipes struct {
	ours, theirs []*os.File
	err          error
}

// openInput returns the end that is written here, and the one that the command reads.
func (p *pipes) openInput() (ours, theirs *os.File) {
	read, write, err := os.Pipe()
	return p.add(write, read, err)
}

// openOutput returns the end that is read here, and the one that the command writes.
func (p *pipes) openOutput() (ours, theirs *os.File) {
	return p.add(os.Pipe())
}

func (p *pipes) add(ours, theirs *os.File, err error) (_, _ *os.File) {
	if err != nil {
		p.err = err
		return nil, nil
	}
	p.ours = append(p.ours, ours)
	p.theirs = append(p.theirs, theirs)
	_ = theirs.Chmod(0o666) // so that another user can open /dev/stdout; gVisor allows that anyway
	return ours, theirs
}

func closeAll(files ...*os.File) {
	for _, f := range files {
		_ = f.Close() // a pipe has nothing to lose
	}
}

func (ip *initProcess) start(c Command, input []byte) (pid int, _ []byte, err error) {
	p := &process{limit: c.Time, ended: make(chan struct{})}
	var all pipes
	var stdin, stdout *os.File
	if c.Shell {
		if pid := ip.resume(c, input); pid != 0 {
			return pid, nil, nil
		}
		p.stdin, stdin = all.openSocket()
		p.shell = &shell{started: c, socket: p.stdin}
	} else {
		p.stdin, stdin = all.openInput()
	}
	collected, stderr := all.openOutput()
	stdout = stderr
	if c.Interactive {
		p.stdout, stdout = all.openOutput()
	}
	if c.Quiet && all.err == nil {
		stderr, all.err = os.OpenFile(os.DevNull, os.O_WRONLY, 0)
		all.theirs = append(all.theirs, stderr)
	}
	err = all.err
	if err == nil {
		pid, err = ip.fork(c, p, []uintptr{stdin.Fd(), stdout.Fd(), stderr.Fd()})
	}
	closeAll(all.theirs...)
	if err != nil {
		closeAll(all.ours...)
		return 0, nil, err
	}
	p.output = collect(collected, c.Output)
	switch {
	case c.Shell:
		p.shell.output = p.output
		p.waiters.Add(1)
		go ip.converse(p, input)
	case !c.Interactive:
		p.waiters.Add(1)
		go func() {
			_, _ = p.stdin.Write(input) // a command need not read
			closeAll(p.stdin)
		}()
	}
	return pid, nil, nil
}

// fork starts the command in a process group of its own, from the confined thread.
func (ip *initProcess) fork(c Command, p *process, files []uintptr) (pid int, err error) {
	attr := &syscall.ProcAttr{Dir: c.Dir, Env: c.Env, Files: files, Sys: &syscall.SysProcAttr{Setpgid: !c.Shell, Setsid: c.Shell}}
	if c.UID != 0 || c.GID != 0 {
		attr.Sys.Credential = &syscall.Credential{Uid: c.UID, Gid: c.GID, Groups: c.Groups}
	}
	p.startClock(ip.takeCensus())
	ip.mu.Lock() // the reaper must find the process
	defer ip.mu.Unlock()
	program := lookPath(c.Args[0], c.Env)
	if ip.broker != nil {
		// The broker may not get to run between the fork and the start of the program, so that must not need it.
		attr.Dir = ""
		if err := syscall.Chdir(ip.Landlock.Dir + c.Dir); err != nil {
			return 0, fmt.Errorf("start %s in %s: %w", c.Args[0], c.Dir, err)
		}
	}
	done := make(chan struct{})
	ip.forks <- func() {
		defer close(done)
		ip.pin(0, c.FirstCore)
		pid, err = syscall.ForkExec(program, c.Args, attr)
	}
	<-done
	if err != nil {
		return 0, fmt.Errorf("start %s in %s: %w", c.Args[0], c.Dir, err)
	}
	ip.processes[pid] = p
	if c.Shell {
		p.shell.pid = pid
	}
	// When memory is short, the kernel should kill a command, and not this process or focus. This is only a wish.
	_ = os.WriteFile(fmt.Sprint("/proc/", pid, "/oom_score_adj"), []byte("1000"), 0)
	select {
	case ip.started <- struct{}{}:
	default:
	}
	return pid, nil
}

// lookPath looks for a program in the PATH of an environment.
func lookPath(name string, env []string) string {
	for _, variable := range env {
		folders, ok := strings.CutPrefix(variable, "PATH=")
		if !ok || strings.Contains(name, "/") {
			continue
		}
		for folder := range strings.SplitSeq(folders, ":") {
			if info, err := os.Stat(folder + "/" + name); err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 {
				return folder + "/" + name
			}
		}
	}
	return name
}

func (ip *initProcess) process(pid int) (*process, error) {
	ip.mu.Lock()
	defer ip.mu.Unlock()
	if p := ip.processes[pid]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("there is no command %d", pid)
}

func (ip *initProcess) used(pid int, _ []byte) (time.Duration, []byte, error) {
	p, err := ip.process(pid)
	if err != nil {
		return 0, nil, err
	}
	ip.mu.Lock()
	defer ip.mu.Unlock()
	return p.used, nil, nil
}

// write writes to the input of a command, or closes it if there is no data.
func (ip *initProcess) write(pid int, data []byte) (none, []byte, error) {
	p, err := ip.process(pid)
	if err != nil {
		return none{}, nil, err
	}
	p.waiters.Add(1)
	if len(data) == 0 {
		// The command has all its input and cannot wait for focus any more. So its idle time counts to its end.
		closeAll(p.stdin)
		return none{}, nil, nil
	}
	defer p.waiters.Add(-1)
	_, err = p.stdin.Write(data)
	return none{}, nil, err
}

func (ip *initProcess) read(pid int, _ []byte) (none, []byte, error) {
	p, err := ip.process(pid)
	if err != nil {
		return none{}, nil, nil // it has ended
	}
	p.waiters.Add(1)
	defer p.waiters.Add(-1)
	b := make([]byte, chunk)
	n, err := p.stdout.Read(b)
	if err == io.EOF || errors.Is(err, os.ErrClosed) {
		err = nil
	}
	return none{}, b[:n], err
}

// wait waits for the command, and not for the end of its output, which a process in the background may hold.
func (ip *initProcess) wait(pid int, _ []byte) (Exit, []byte, error) {
	p, err := ip.process(pid)
	if err != nil {
		return Exit{}, nil, err
	}
	<-p.ended
	if ip.broker != nil && p.exit.Limit == LimitProcesses {
		// The last forks of a bomb can fail at the limit of the container. If focus saw that only after this result,
		// it would blame the host.
		waitUntil(time.Minute, ip.isAlone)
	}
	ip.mu.Lock()
	defer ip.mu.Unlock()
	delete(ip.processes, pid)
	exit := p.exit
	exit.Time = p.used
	text, omitted := p.output.take()
	exit.Omitted = omitted
	if !ip.keep(p.shell) {
		closeAll(p.stdin, p.stdout)
		p.output.finish()
	}
	return exit, text, nil
}

// end kills a command and its process group, unless it has ended.
func (ip *initProcess) end(pid int, _ []byte) (none, []byte, error) {
	ip.mu.Lock()
	defer ip.mu.Unlock()
	if p := ip.processes[pid]; p != nil && p.running() {
		p.kill(pid)
	}
	return none{}, nil, nil
}

// kill kills a command and its process group. The caller holds the lock.
func (p *process) kill(pid int) {
	if p.shell != nil {
		p.shell.killCommand()
		return
	}
	_ = syscall.Kill(-pid, syscall.SIGKILL) // its group may have ended just now
	_ = syscall.Kill(pid, syscall.SIGKILL)  // it may have left its group
}
