package initproc

import (
	"os"
	"slices"
	"strconv"
	"syscall"
)

// shell is the process of a [Command] with Shell. It can outlive the command. initProcess.mu guards its fields.
type shell struct {
	pid int
	// started is the command that has started it, and socket the other end of its input.
	started Command
	socket  *os.File
	output  *output
	// stayed says that it has answered for a command in place of ending, and ended that it has ended.
	stayed, ended bool
	// earlier has the process groups, by the ids of their processes, that lived before the present command.
	earlier map[string]string
}

// openSocket returns the end that stays here, and the one that is the input of a shell.
func (p *pipes) openSocket() (ours, theirs *os.File) {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return p.add(nil, nil, err)
	}
	_ = syscall.SetNonblock(fds[0], true) // the descriptor is valid
	return p.add(os.NewFile(uintptr(fds[0]), "shell"), os.NewFile(uintptr(fds[1]), "shell"), nil)
}

// resume gives a command to the shell that waits for one. It returns the id of that, or 0 if there is none that fits.
func (ip *initProcess) resume(c Command, input []byte) int {
	ip.mu.Lock()
	defer ip.mu.Unlock()
	s := ip.waiting
	if s == nil {
		return 0
	}
	now := ip.takeCensus()
	sameStart := c.UID == s.started.UID && slices.Equal(c.Env, s.started.Env)
	if !sameStart || !slices.Contains(now.live, strconv.Itoa(s.pid)) {
		ip.endWaiting()
		return 0
	}
	ip.waiting = nil
	s.earlier = s.members()
	s.output.resize(c.Output)
	ip.pin(s.pid, c.FirstCore)
	p := &process{limit: c.Time, ended: make(chan struct{}), shell: s, stdin: s.socket, output: s.output}
	p.startClock(now)
	p.waiters.Add(1)
	ip.processes[s.pid] = p
	go ip.converse(p, input)
	return s.pid
}

// converse writes a command to its shell, and ends it if the shell answers with an exit code.
func (ip *initProcess) converse(p *process, input []byte) {
	_, _ = p.stdin.Write(input) // a shell that has ended reads nothing
	var answer [8]byte
	n, _ := p.stdin.Read(answer[:])
	code, err := strconv.Atoi(string(answer[:n]))
	if err != nil {
		return // the command ends with its process
	}
	ip.mu.Lock()
	defer ip.mu.Unlock()
	if ip.killedForMemory() {
		ip.endAll(LimitMemory)
	}
	if p.running() && p.exit.Limit == "" {
		p.shell.stayed = true
		p.exit.Code = code
		close(p.ended)
	}
}

// keep lets the shell of a command wait for the next one, and reports whether it does. The caller holds the lock.
func (ip *initProcess) keep(s *shell) bool {
	if s == nil || s.ended {
		return false
	}
	ip.endWaiting() // two commands have run at once
	ip.waiting = s
	return true
}

// endWaiting ends the shell that waits, if there is one. Its jobs live on. The caller holds the lock.
func (ip *initProcess) endWaiting() {
	s := ip.waiting
	if s == nil {
		return
	}
	ip.waiting = nil
	if !s.ended {
		_ = syscall.Kill(s.pid, syscall.SIGKILL) // it may have ended just now
	}
	closeAll(s.socket)
	s.output.finish()
}

// members returns the process groups of the session of the shell, by the ids of their processes.
func (s *shell) members() map[string]string {
	groups := map[string]string{}
	for _, pid := range numberedEntries("/proc") {
		if fields := stat("/proc/" + pid); fields != nil && number(fields[statSession]) == uint64(s.pid) {
			groups[pid] = string(fields[statGroup])
		}
	}
	return groups
}

// killCommand kills the shell and what its present command has started. The jobs of earlier commands live on, as
// a server must after a client of it has hung.
func (s *shell) killCommand() {
	_ = syscall.Kill(s.pid, syscall.SIGKILL) // it may have ended just now
	own := strconv.Itoa(s.pid)
	spared := map[string]bool{}
	for _, group := range s.earlier {
		spared[group] = group != own
	}
	killed := map[string]bool{}
	// A process can start another before it is killed, so this looks again. Process 1 must not do that for ever.
	const maxLooks = 10
	for range maxLooks {
		before := len(killed)
		for pid, group := range s.members() {
			if s.earlier[pid] != "" || spared[group] || killed[pid] {
				continue
			}
			killed[pid] = true
			target := -int(number([]byte(group)))
			if group == own {
				target = int(number([]byte(pid))) // the shell's own group can also have earlier processes
			}
			_ = syscall.Kill(target, syscall.SIGKILL) // it may have ended just now
		}
		if len(killed) == before {
			return
		}
	}
}
