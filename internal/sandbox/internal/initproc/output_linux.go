package initproc

import (
	"os"
	"sync"
	"syscall"
)

// chunk is the most bytes of one read.
const chunk = 16 << 10

// output keeps the start and the end of what a command writes.
type output struct {
	pipe syscall.RawConn
	// mu guards the rest, and each read of the pipe. So no byte is on its way when take has read the last.
	mu         sync.Mutex
	buffer     []byte
	keep       int
	head, tail []byte
	total      int64
}

// collect reads a pipe to its end, and keeps this many bytes of it.
func collect(pipe *os.File, keep int) *output {
	raw, _ := pipe.SyscallConn() // the file is open
	o := &output{pipe: raw, buffer: make([]byte, chunk), keep: keep}
	go func() {
		defer closeAll(pipe)
		for more := true; more; {
			err := raw.Read(func(fd uintptr) bool {
				o.mu.Lock()
				defer o.mu.Unlock()
				n, err := o.read(fd)
				more = n > 0 || err == syscall.EINTR
				return err != syscall.EAGAIN
			})
			more = more && err == nil
		}
	}()
	return o
}

// read reads once, and does not wait.
func (o *output) read(fd uintptr) (int, error) {
	n, err := syscall.Read(int(fd), o.buffer)
	o.add(o.buffer[:max(0, n)])
	return n, err
}

func (o *output) add(b []byte) {
	o.total += int64(len(b))
	n := min(len(b), o.keep/2-len(o.head))
	o.head = append(o.head, b[:n]...)
	o.tail = append(o.tail, b[n:]...)
	// The tail may grow beyond its size, so that it is not copied at each read.
	if len(o.tail) > 2*o.tailSize()+chunk {
		o.tail = append(o.tail[:0], o.tail[len(o.tail)-o.tailSize():]...)
	}
}

// tailSize returns how many bytes are kept from the end.
func (o *output) tailSize() int { return o.keep - o.keep/2 }

// take returns what was written since the last call, and how many bytes of it are left out.
func (o *output) take() (text []byte, omitted int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	// The last bytes of the command may still be in the pipe, which holds at most 1 MiB. Control fails if it has ended.
	_ = o.pipe.Control(func(fd uintptr) {
		for range 1 << 20 / chunk {
			if n, _ := o.read(fd); n <= 0 {
				return
			}
		}
	})
	return o.empty()
}

// empty returns what is kept, and forgets it. The caller holds the lock.
func (o *output) empty() (text []byte, omitted int64) {
	text = append(o.head, o.tail[max(0, len(o.tail)-o.tailSize()):]...)
	omitted = o.total - int64(len(text))
	o.head = nil
	o.tail = nil
	o.total = 0
	return text, omitted
}

// resize changes how many bytes are kept.
func (o *output) resize(keep int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	text, omitted := o.empty()
	o.keep = keep
	o.add(text)
	o.total += omitted
}

// finish drops all further output. The pipe is still read, because a process in the background must not block or get SIGPIPE.
func (o *output) finish() { o.resize(0) }
