// Package programout has what players and rewards share about the output of an agent program: what a command has
// printed, or a function has returned.
package programout

import (
	"context"
	"strings"
	"sync"
	"unicode/utf8"
)

// Limit is the most bytes of an output. A longer one loses its beginning, because programs print their answer last.
const Limit = 64 << 10

// margin is how many more bytes a [Tail] keeps, so that a secret at the cut is still found as a whole.
const margin = 16 << 10

// Tail keeps the end of a stream. The zero value is empty. It is safe for concurrent use.
type Tail struct {
	mu   sync.Mutex
	kept []byte
	cut  bool
}

// Write implements io.Writer.
func (t *Tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept = append(t.kept, b...)
	if len(t.kept) > 2*(Limit+margin) {
		t.kept = append(t.kept[:0], t.kept[len(t.kept)-Limit-margin:]...)
		t.cut = true
	}
	return len(b), nil
}

// Text returns at most [Limit] bytes from the end, as UTF-8. hide masks secrets before the text is cut.
func (t *Tail) Text(hide func(string) string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := hide(string(t.kept))
	if t.cut {
		beginning := hide(string(t.kept[:margin])) // it can have the rest of a secret
		text = text[min(len(text), len(beginning)):]
	}
	return End(text)
}

// End returns at most [Limit] bytes from the end of a text, as UTF-8.
func End(text string) string {
	text = strings.ToValidUTF8(text, "\uFFFD")
	from := max(0, len(text)-Limit)
	for from < len(text) && !utf8.RuneStart(text[from]) {
		from++
	}
	return strings.Clone(text[from:])
}

type expectedKey struct{}

// Expect returns the context for opening a reward whose rollouts have an output.
func Expect(ctx context.Context) context.Context { return context.WithValue(ctx, expectedKey{}, true) }

// Expected reports whether ctx comes from [Expect].
func Expected(ctx context.Context) bool { return ctx.Value(expectedKey{}) != nil }
