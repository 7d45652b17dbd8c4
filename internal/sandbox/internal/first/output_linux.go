package first

import (
	"errors"
	"io"
	"os"
	"syscall"
	"time"
)

// chunk is the most bytes of one read.
const chunk = 16 << 10

// output keeps the start and the end of what a command writes.
type output struct {
	pipe       *os.File
	keep       int
	head, tail []byte
	total      int64
	// complete is closed when the fields no longer change.
	complete chan struct{}
}

func collect(pipe *os.File, keep int) *output {
	o := &output{pipe: pipe, keep: keep, complete: make(chan struct{})}
	go func() {
		defer closeAll(pipe)
		b := make([]byte, chunk)
		var err error
		for n := 0; err == nil; o.add(b[:n]) {
			n, err = pipe.Read(b)
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			o.drain(b)
		}
		close(o.complete)
		_, _ = io.Copy(io.Discard, pipe) // a process in the background must not block or get SIGPIPE
	}()
	return o
}

func (o *output) add(b []byte) {
	o.total += int64(len(b))
	n := min(len(b), o.keep/2-len(o.head))
	o.head, o.tail = append(o.head, b[:n]...), append(o.tail, b[n:]...)
	if room := o.keep - o.keep/2; len(o.tail) > 2*room+chunk {
		o.tail = append(o.tail[:0], o.tail[len(o.tail)-room:]...)
	}
}

// drain reads what the pipe holds, which is at most 1 MiB.
func (o *output) drain(b []byte) {
	raw, err := o.pipe.SyscallConn()
	if err != nil || o.pipe.SetReadDeadline(time.Time{}) != nil {
		return
	}
	for left, n := 1<<20, 1; left > 0 && n > 0; left -= n {
		if raw.Control(func(fd uintptr) { n, _ = syscall.Read(int(fd), b) }) != nil {
			return
		}
		o.add(b[:max(0, n)])
	}
}

// finish returns what was written up to now, and how many bytes of it are left out.
func (o *output) finish() (text []byte, omitted int64) {
	_ = o.pipe.SetReadDeadline(time.Now()) // it fails if the pipe has ended
	<-o.complete
	text = append(o.head, o.tail[max(0, len(o.tail)-(o.keep-o.keep/2)):]...)
	return text, o.total - int64(len(text))
}
