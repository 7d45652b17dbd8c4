package shortage

import "focus/internal/host/hostlimit"

// MemoryOfOne is the bytes that a sandbox at work is expected to take.
const MemoryOfOne = 256 << 20

const groupKillWarning = "if this container runs out of memory, the kernel ends all its processes, also focus and a trainer (memory.oom.group is 1). " +
	"focus starts sandboxes only while memory is free, but those that run can still take it all. " +
	"Leave room for them, or in Kubernetes set singleProcessOOMKill: true in the kubelet's configuration"

// memoryForStarts returns the memory that limits the start of sandboxes. It has no limit where the kernel ends
// single processes, because there the job survives a shortage, and learns of it from the kill.
func (w *Watch) memoryForStarts() level {
	if !w.killsGroup {
		return noLimit()
	}
	var group level
	group.free, group.size = w.view.FreeMemory()
	availableKB, found := hostlimit.Number(w.file("proc/meminfo"), "MemAvailable:")
	if !found {
		return group
	}
	totalKB, _ := hostlimit.Number(w.file("proc/meminfo"), "MemTotal:")
	return group.tighter(level{availableKB << 10, totalKB << 10})
}

// fitsOneMore reports whether a sandbox may start beside so many that start or have processes.
func fitsOneMore(memory level, others int) bool {
	// The others can still grow. Their reserve has a bound, because a thousand programs that wait for the model do not.
	reserve := min(int64(others)*MemoryOfOne, memory.size/8)
	return memory.free >= marginMemory+reserve
}
