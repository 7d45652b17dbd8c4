//go:build !linux

package shortage

// Only Linux runs sandboxes on this machine.
func readDisk(string) (bytes, inodes level) { return noLimit(), noLimit() }
func hasHiddenQuota(string) bool            { return false }
