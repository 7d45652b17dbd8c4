package hostlimit

import "path/filepath"

// Memory returns the bytes that the machine and the groups allow, and how many of them are free if all cached files
// are dropped. What the system does not tell is Unlimited.
func (v View) Memory() (total, free int64) {
	total = min(v.MemoryLimit(), installedMemory())
	free, _ = v.FreeMemory()
	meminfo := filepath.Join(v.root, "proc/meminfo")
	if kb, found := Number(meminfo, "MemTotal:"); found {
		total = min(total, kb<<10)
	}
	if kb, found := Number(meminfo, "MemAvailable:"); found {
		free = min(free, kb<<10)
	}
	return total, free
}
