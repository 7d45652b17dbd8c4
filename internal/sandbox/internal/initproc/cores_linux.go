package initproc

import (
	"math"
	"syscall"
	"unsafe"
)

// coreMask has a bit for each core, as sched_setaffinity(2) takes it.
type coreMask [128]uint64

// allowedCores returns the numbers of the cores on which this thread may run, or none if it cannot know them.
func allowedCores() (cores []int) {
	var mask coreMask
	size, _, errno := syscall.RawSyscall(syscall.SYS_SCHED_GETAFFINITY, 0, unsafe.Sizeof(mask), uintptr(unsafe.Pointer(&mask)))
	if errno != 0 {
		return nil
	}
	for core := range 8 * int(size) {
		if mask[core/64]>>(core%64)&1 == 1 {
			cores = append(cores, core)
		}
	}
	return cores
}

// pin lets a thread and its later children see only the cores of the sandbox, from the one with the index first on.
// The id 0 is the calling thread.
func (ip *initProcess) pin(thread, first int) {
	n := math.Ceil(ip.CPUs)
	if n == 0 || n >= float64(len(ip.cores)) {
		return
	}
	var mask coreMask
	for i := range int(n) {
		core := ip.cores[(first+i)%len(ip.cores)]
		mask[core/64] |= 1 << (core % 64)
	}
	// It fails if the machine has taken these cores away. The time of a command does not depend on them.
	_, _, _ = syscall.Syscall(syscall.SYS_SCHED_SETAFFINITY, uintptr(thread), unsafe.Sizeof(mask), uintptr(unsafe.Pointer(&mask)))
}
