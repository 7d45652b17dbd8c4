package replies

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// add appends an entry. Errors are reported by [Log.Failed].
func (l *Log) add(k kind, n name, payload []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.ready() {
		return
	}
	l.append(k, n, payload)
	if len(l.buf) >= flushBytes {
		l.flush()
	}
}

// ready makes the file of this life before the first entry. It returns false if nothing can be
// written.
func (l *Log) ready() bool {
	if l.err != nil || l.closed {
		return false
	}
	if l.own == nil && !l.inMemory {
		if err := l.create(); err != nil {
			l.fail(err)
		}
		l.wg.Go(l.flusher)
	}
	return l.err == nil
}

func (l *Log) append(k kind, n name, payload []byte) {
	at := len(l.buf)
	l.buf = appendFrame(l.buf, k, n, payload)
	l.put(n, place{offset: l.written + int64(at), size: int32(len(l.buf) - at), file: int16(l.ownAt), kind: k})
}

// rotate deletes the files that have only finished tasks, and starts a new one. The buffer is empty.
func (l *Log) rotate() error {
	needed := make([]bool, len(l.files))
	for _, task := range l.index {
		for _, p := range task {
			needed[p.file] = true
		}
	}
	err := l.own.Close()
	for i, f := range l.files {
		if f != nil && !needed[i] {
			l.files[i], err = nil, errors.Join(err, f.Close(), l.Remove(f.Name()))
		}
	}
	return errors.Join(err, l.create())
}

// create makes the next file of this life.
func (l *Log) create() error {
	if err := os.MkdirAll(l.dir, 0o755); err != nil {
		return err
	}
	path := filepath.Join(l.dir, fileName(l.next))
	own, err := l.Create(path)
	if err != nil {
		return err
	}
	f, err := os.Open(path)
	if err != nil {
		return errors.Join(err, own.Close())
	}
	if l.ownAt = slices.Index(l.files, nil); l.ownAt < 0 {
		l.ownAt, l.files = len(l.files), append(l.files, nil)
	}
	l.unsettled.nameFile(l.ownAt, l.next)
	l.own, l.files[l.ownAt], l.written, l.next = own, f, 0, l.next+1
	l.buf = appendFrame(l.buf, kindHeader, name{}, l.header.encode())
	return nil
}

// flusher writes new entries to the file until the log is closed.
func (l *Log) flusher() {
	tick := time.NewTicker(flushEvery)
	defer tick.Stop()
	for {
		select {
		case <-l.done:
			return
		case <-tick.C:
			l.mu.Lock()
			l.logSent()
			l.flush()
			l.mu.Unlock()
		}
	}
}

// flush writes the buffer to the file.
func (l *Log) flush() {
	if l.err != nil || len(l.buf) == 0 || l.inMemory {
		return
	}
	n, err := l.own.Write(l.buf)
	l.written += int64(n)
	l.buf = l.buf[:copy(l.buf, l.buf[n:])]
	if err != nil {
		l.fail(err)
	}
}

// flushFor writes the buffer to the file if an entry is still in it.
func (l *Log) flushFor(p place) {
	if l.own != nil && int(p.file) == l.ownAt && p.offset+int64(p.size) > l.written {
		l.flush()
	}
}

func (l *Log) fail(err error) {
	l.err = fmt.Errorf("write the log of replies: %w", err)
	close(l.failed)
}

// get returns the entry of a request, if there is one of this kind that is not damaged.
func (l *Log) get(n name, kinds ...kind) (kind, []byte, bool) {
	f, p, ok := l.find(n)
	if !ok || !slices.Contains(kinds, p.kind) {
		return 0, nil, false
	}
	payload, ok := readEntry(f, n, p)
	if !ok {
		return 0, nil, false
	}
	if p.origin == another {
		l.add(p.kind, n, payload)
		if p.answers() {
			l.reused.Add(1)
		}
	}
	return p.kind, payload, true
}

// peek is get for an entry of any kind that is not counted as used, and not copied.
func (l *Log) peek(n name) (kind, []byte, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p, ok := l.index[n.task][n.request]
	if !ok || l.closed {
		return 0, nil, false
	}
	l.flushFor(p)
	payload, ok := readEntry(l.fileOf(p), n, p)
	return p.kind, payload, ok
}

// fileOf returns the file that has an entry. It may be read without the lock, because entries are only appended.
func (l *Log) fileOf(p place) io.ReaderAt {
	if l.inMemory {
		return bytes.NewReader(l.buf)
	}
	return l.files[p.file]
}

// readEntry returns the payload of an entry, unless it is damaged.
func readEntry(f io.ReaderAt, n name, p place) ([]byte, bool) {
	frame := make([]byte, p.size)
	if _, err := f.ReadAt(frame, p.offset); err != nil {
		return nil, false
	}
	k, got, payload, ok := parseFrame(frame)
	return payload, ok && got == n && k == p.kind
}

// mustDecideAgain reports whether the decision or value of this name is that of another run, and so may be stale.
func (l *Log) mustDecideAgain(n name) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.index[n.task][n.request].origin == another && !l.SameMethods
}

// find returns the place of an entry. The entry is then in the file, and counts as used.
func (l *Log) find(n name) (io.ReaderAt, place, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p, ok := l.index[n.task][n.request]
	if !ok || l.closed || p.ofOtherEnv() && !l.SameEnv {
		return nil, place{}, false
	}
	l.flushFor(p)
	if p.origin != ours {
		used := p
		used.origin = ours
		l.put(n, used)
	}
	return l.fileOf(p), p, true
}

// Close writes the last entries and closes all files. It returns the first error in writing.
func (l *Log) Close() error {
	l.mu.Lock()
	if l.closed {
		defer l.mu.Unlock()
		return l.err
	}
	l.closed = true
	l.logSent()
	l.flush()
	l.mu.Unlock()
	close(l.done)
	l.wg.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.own != nil {
		if err := l.own.Close(); err != nil && l.err == nil {
			l.fail(err)
		}
	}
	errs := []error{l.err}
	for _, f := range l.files {
		if f != nil {
			errs = append(errs, f.Close())
		}
	}
	return errors.Join(errs...)
}
