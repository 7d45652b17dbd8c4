package harness

import (
	"io/fs"
	"os"
	"strconv"
	"strings"
)

// peakOf adds up the peak resident bytes of a process and its descendants. A process that has ended has none.
func peakOf(proc fs.FS, pid string) int64 {
	kib, _ := strconv.ParseInt(strings.TrimSuffix(field(proc, pid+"/status", "VmHWM"), " kB"), 10, 64)
	total := kib << 10
	// Linux lists a child under the thread that started it.
	lists, _ := fs.Glob(proc, pid+"/task/*/children")
	for _, list := range lists {
		children, _ := fs.ReadFile(proc, list)
		for child := range strings.FieldsSeq(string(children)) {
			total += peakOf(proc, child)
		}
	}
	return total
}

// Processor returns the name of this machine's CPU, or an empty string.
func Processor() string { return field(os.DirFS("/proc"), "cpuinfo", "model name") }

// field returns the value of a line "name: value", or an empty string.
func field(proc fs.FS, file, name string) string {
	text, _ := fs.ReadFile(proc, file)
	for line := range strings.Lines(string(text)) {
		if key, value, _ := strings.Cut(line, ":"); strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}
