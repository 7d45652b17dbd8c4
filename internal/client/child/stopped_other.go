//go:build !darwin

package child

import (
	"bytes"
	"fmt"
	"os"
)

// IsStopped reports whether a signal such as that of Ctrl-Z has stopped a process.
func IsStopped(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return false
	}
	// The state follows the program's name, which stands in brackets and can have any character.
	afterName := stat[bytes.LastIndexByte(stat, ')')+1:]
	return bytes.HasPrefix(afterName, []byte(" T"))
}
