package initproc

import (
	"bytes"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// jiffy is the unit of times in /proc.
const jiffy = 10 * time.Millisecond

// The fields of /proc/PID/stat, by their numbers in proc(5).
const (
	statState           = 3
	statGroup           = 5
	statSession         = 6
	statUserTime        = 14
	statSystemTime      = 15
	statChildUserTime   = 16
	statChildSystemTime = 17
	statThreads         = 20
	statResident        = 24
)

// census describes all processes of the sandbox but this one.
type census struct {
	// cpu includes the processes that have ended.
	cpu time.Duration
	// live has the ids of the processes, and resident their memory with shared pages counted for each.
	live              []string
	resident, threads uint64
	// runnable counts the threads that run or wait for a CPU, and blocked those that wait for the disk. They
	// lack the processes in threaded, which have several threads, until countThreads is called.
	runnable, blocked int
	threaded          []string
}

// numberedEntries returns the names in a folder of /proc that are numbers: processes, threads or open files.
func numberedEntries(dir string) (numbers []string) {
	folder, err := os.Open(dir)
	if err != nil {
		return nil // a process can end at any time
	}
	defer closeAll(folder)
	names, _ := folder.Readdirnames(-1)
	slices.Sort(names)
	for _, name := range names {
		if name[0] >= '0' && name[0] <= '9' {
			numbers = append(numbers, name)
		}
	}
	return numbers
}

// stat returns the fields of a file stat, by the numbers of proc(5). It returns nil if the process is gone.
func stat(dir string) [][]byte {
	text, _ := os.ReadFile(dir + "/stat")
	// The name of a process can hold blanks and brackets.
	afterName := text[bytes.LastIndexByte(text, ')')+1:]
	fields := append(make([][]byte, statState, 56), bytes.Fields(afterName)...)
	if len(fields) <= statResident {
		return nil
	}
	return fields
}

func number(field []byte) uint64 {
	n, _ := strconv.ParseUint(string(field), 10, 64) // the kernel wrote it
	return n
}

// takeCensus reads the state of all processes of the sandbox but this one.
func (ip *initProcess) takeCensus() (c census) {
	var reaped syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_CHILDREN, &reaped) // the arguments are valid
	c.cpu = time.Duration(reaped.Utime.Nano() + reaped.Stime.Nano())
	all := ip.members.list()
	if uint64(len(all)) > ip.Processes {
		// Beside a fork bomb this process gets little CPU time, and the number alone decides.
		return census{live: all, threads: uint64(len(all))}
	}
	for _, pid := range all {
		fields := stat("/proc/" + pid)
		if fields == nil {
			continue
		}
		threads := number(fields[statThreads])
		c.threads += threads
		for _, field := range []int{statUserTime, statSystemTime, statChildUserTime, statChildSystemTime} {
			c.cpu += jiffy * time.Duration(number(fields[field]))
		}
		// A process whose main thread has ended looks like a zombie, while its other threads run on.
		if fields[statState][0] != 'Z' || threads > 1 {
			c.live = append(c.live, pid)
			c.resident += number(fields[statResident]) * uint64(os.Getpagesize())
		}
		// The state that /proc shows for a process is only the state of its main thread.
		if threads > 1 {
			c.threaded = append(c.threaded, pid)
		} else {
			c.count(fields)
		}
	}
	return c
}

// countThreads adds the threads of the processes that have several. It stops when there is a runnable one for each core.
func (c *census) countThreads(cores float64) {
	for _, pid := range c.threaded {
		for _, thread := range numberedEntries("/proc/" + pid + "/task") {
			if float64(c.runnable) >= cores {
				return
			}
			c.count(stat("/proc/" + pid + "/task/" + thread))
		}
	}
}

// count adds the thread with these fields of stat.
func (c *census) count(fields [][]byte) {
	if fields == nil {
		return
	}
	switch fields[statState][0] {
	case 'R':
		c.runnable++
	case 'D':
		c.blocked++
	}
}
