package hostlimit

import "golang.org/x/sys/unix"

// installedMemory returns the bytes of a machine that has no /proc.
func installedMemory() int64 {
	bytes, err := unix.SysctlUint64("hw.memsize")
	if err != nil {
		return Unlimited
	}
	return int64(bytes)
}
