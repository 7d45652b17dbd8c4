package initproc

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"time"
)

// A command ends after wallClockFactor times its limit on the wall clock, plus a minute, whatever it waits for.
const wallClockFactor = 30

// watch ends commands that exceed their time, and all processes if they exceed another limit.
func (ip *initProcess) watch(stop <-chan struct{}) {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for n := 1; ; n++ {
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
		answers := ip.broker.answers()
		c := ip.takeCensus()
		c.countThreads(ip.clockCores())
		if ip.sockets.waitsForFocus() || ip.broker.wasAwaited(answers) {
			c.blocked++ // like a wait for the disk, this is not the time of a command
		}
		exceeded := ip.exceeded(c)
		if exceeded == "" && n%3 == 0 {
			// This reads all open files of all processes, so it is done less often.
			exceeded = ip.exceededByUnnamed(c)
		}
		ip.enforce(c, exceeded)
	}
}

// enforce kills all processes if a limit of the sandbox is exceeded, and each command whose time is over.
func (ip *initProcess) enforce(c census, exceeded Limit) {
	ip.mu.Lock()
	defer ip.mu.Unlock()
	if ip.killedForMemory() {
		// The kernel kills one process of its own choice. All are ended, so the result does not depend on that choice.
		exceeded = LimitMemory
	}
	if exceeded != "" {
		ip.endAll(exceeded)
	}
	for pid, p := range ip.processes {
		if !p.running() || p.exit.Limit != "" {
			continue
		}
		now := time.Now()
		p.charge(c, now, ip.clockCores())
		if p.overdue(now) {
			p.exit.Limit = LimitTime
			p.kill(pid)
		}
	}
}

// endAll ends all processes for a limit. The caller holds the lock.
func (ip *initProcess) endAll(limit Limit) {
	for _, p := range ip.processes {
		if p.running() && p.exit.Limit == "" {
			p.exit.Limit = limit
		}
	}
	ip.endWaiting()
	ip.members.kill()
}

// clockCores returns the number of cores by which time is counted.
func (s Setup) clockCores() float64 { return cmp.Or(s.CPUs, 1) }

// charge adds the time since the last update to the time of a command.
func (p *process) charge(c census, now time.Time, cores float64) {
	p.used += sample{
		wall: now.Sub(p.lastUpdate), cpu: max(0, c.cpu-p.lastCPU), runnable: c.runnable,
		idle: c.runnable+c.blocked == 0 && p.waiters.Load() > 0,
	}.timeOn(cores)
	p.lastCPU = max(p.lastCPU, c.cpu)
	p.lastUpdate = now
}

// overdue reports whether the time of a command is over.
func (p *process) overdue(now time.Time) bool {
	// A command that waits for a disk for ever is charged nothing, so the wall clock has a far limit too.
	stuck := (now.Sub(p.began)-time.Minute)/wallClockFactor > p.limit
	return p.used > p.limit || stuck
}

// busy reports whether other processes live. It gives those that are about to end a moment.
func (ip *initProcess) busy(none, []byte) (bool, []byte, error) {
	var shell string
	ip.mu.Lock()
	if ip.waiting != nil {
		shell = strconv.Itoa(ip.waiting.pid)
	}
	ip.mu.Unlock()
	alone := waitUntil(20*time.Millisecond, func() bool {
		return !slices.ContainsFunc(ip.takeCensus().live, func(pid string) bool { return pid != shell })
	})
	if !alone || shell == "" {
		return !alone, nil, nil
	}
	// The shell has saved its state, and no job of it runs. Without it, the sandbox is like one from its snapshot.
	ip.mu.Lock()
	ip.endWaiting()
	ip.mu.Unlock()
	return !waitUntil(time.Second, ip.isAlone), nil, nil
}

func (ip *initProcess) live(none, []byte) ([]string, []byte, error) {
	return ip.takeCensus().live, nil, nil
}

// killAll kills all other processes, and waits until they have ended.
func (ip *initProcess) killAll(none, []byte) (none, []byte, error) {
	ended := waitUntil(time.Minute, func() bool {
		ip.mu.Lock()
		ip.members.kill()
		ip.mu.Unlock()
		return ip.isAlone()
	})
	if !ended {
		return none{}, nil, errors.New("a process does not end")
	}
	return none{}, nil, nil
}

func (ip *initProcess) isAlone() bool {
	if ip.broker != nil {
		// A list of processes can miss one that forks and exits again and again.
		return !hasChildren()
	}
	return len(ip.takeCensus().live) == 0
}

// waitUntil waits until done returns true. It doubles its pause, and returns false when that exceeds maxPause.
func waitUntil(maxPause time.Duration, done func() bool) bool {
	for pause := time.Millisecond; !done(); pause *= 2 {
		if pause > maxPause {
			return false
		}
		<-time.After(pause)
	}
	return true
}
