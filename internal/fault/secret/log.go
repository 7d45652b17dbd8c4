package secret

import (
	"errors"
	"io"
	"strings"
)

// Log returns a writer that hides the secrets of the set, also one that comes in two writes. Use it
// from one goroutine at a time.
func (s *Set) Log(w io.WriteCloser) io.WriteCloser { return &log{set: s, w: w} }

type log struct {
	set *Set
	w   io.WriteCloser
	// held is the end of the text so far, if a secret begins with it.
	held string
}

func (l *log) Write(b []byte) (int, error) {
	text := l.set.Hide(l.held + string(b))
	end := len(text)
	for _, form := range l.set.all() {
		for at := max(0, len(text)-len(form)); at < end; at++ {
			if strings.HasPrefix(form, text[at:]) {
				end = at
			}
		}
	}
	l.held = text[end:]
	_, err := io.WriteString(l.w, text[:end])
	return len(b), err
}

func (l *log) Close() (err error) {
	if l.held != "" {
		_, err = io.WriteString(l.w, l.held)
	}
	return errors.Join(err, l.w.Close())
}
