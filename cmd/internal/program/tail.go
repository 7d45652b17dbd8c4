package program

import (
	"strings"
	"sync"

	"focus/internal/text/shorten"
)

// maxOutput is the most bytes of what a command has printed, or a function has returned. A longer output loses
// its beginning, because programs print their answer last.
const maxOutput = 64 << 10

// tailMargin is how many more bytes a [tail] keeps, so that a secret at the cut is still found as a whole.
const tailMargin = 16 << 10

// tail keeps the end of a stream. The zero value is empty. It is safe for concurrent use.
type tail struct {
	mu   sync.Mutex
	kept []byte
	cut  bool
}

// Write implements io.Writer.
func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept = append(t.kept, b...)
	if len(t.kept) > 2*(maxOutput+tailMargin) {
		t.kept = append(t.kept[:0], t.kept[len(t.kept)-maxOutput-tailMargin:]...)
		t.cut = true
	}
	return len(b), nil
}

// Text returns at most [maxOutput] bytes from the end, as UTF-8. hide masks secrets before the text is cut.
func (t *tail) Text(hide func(string) string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := hide(string(t.kept))
	if t.cut {
		beginning := hide(string(t.kept[:tailMargin])) // it can have the rest of a secret
		text = text[min(len(text), len(beginning)):]
	}
	return endOfOutput(text)
}

// endOfOutput returns at most [maxOutput] bytes from the end of a text, as UTF-8.
func endOfOutput(text string) string {
	text = strings.ToValidUTF8(text, "\uFFFD")
	return strings.Clone(shorten.Suffix(text, maxOutput))
}
