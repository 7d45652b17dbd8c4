package child

import (
	"io"
	"slices"
	"strings"
	"sync"
)

const (
	// logSize is how many bytes stay in memory.
	logSize = 16 << 10
	// lineSize is the most bytes of a line that are shown.
	lineSize = 500
)

// Log keeps the end of what processes wrote to their standard error. The zero Log is empty. It
// is safe for concurrent use.
type Log struct {
	mu sync.Mutex
	b  []byte
	to io.Writer
}

// Write implements io.Writer.
func (l *Log) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.b = append(l.b, b[max(0, len(b)-logSize):]...)
	l.b = slices.Delete(l.b, 0, max(0, len(l.b)-logSize))
	if l.to != nil {
		_, _ = l.to.Write(b) // a full disk must not stop the process
	}
	return len(b), nil
}

// CopyTo writes to w what the log keeps, and everything that is written to it from now on.
func (l *Log) CopyTo(w io.Writer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.to = w
	if len(l.b) > 0 {
		_, _ = w.Write(l.b)
	}
}

// Last returns up to n lines, the last one at the end.
func (l *Log) Last(n int) []string { return l.LastAfter(n, func(text string) string { return text }) }

// LastAfter is Last for the text that change makes of the log. change sees the lines before they are cut.
func (l *Log) LastAfter(n int, change func(string) string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	text := strings.TrimRight(change(string(l.b)), "\r\n")
	if text == "" {
		return nil
	}
	lines := strings.Split(text, "\n")
	lines = lines[max(0, len(lines)-n):]
	for i, line := range lines {
		lines[i] = strings.ToValidUTF8(line[:min(len(line), lineSize)], "\uFFFD")
	}
	return lines
}
