package python

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"focus/internal/client/child"
)

// maxAhead is the most calls that a worker has got and not answered.
const maxAhead = 256

// peer is the other end of a [process]: a child process, or a [connection] to the caller.
type peer interface {
	Done() <-chan struct{}
	How() string
	Kill()
	Signal(syscall.Signal)
}

// process is a running worker. Its frames are lines of JSON; see wire.md.
type process struct {
	peer
	in  io.WriteCloser
	out io.ReadCloser
	// log has the last words of the process, for errors.
	log child.Log
	// calls are written to the worker. It has room for all that may be on their way, so
	// sending never blocks.
	calls chan *call
	// end closes calls. The worker ends at the end of its input.
	end func()
	// stuck says that the process was killed because a call did not end. The host's lock
	// protects it.
	stuck bool
	owned sync.WaitGroup
}

// startProcess starts a worker. What it prints also goes to printed. The caller reads its
// answers with lines, then calls end, and close at the end.
func startProcess(cmd *exec.Cmd, printed io.Writer) (*process, error) {
	p := &process{}
	p.log.CopyTo(printed)
	started, err := child.Start(cmd, &p.log)
	if err != nil {
		return nil, err
	}
	p.attach(started, started.In, started.Out)
	return p, nil
}

// attach begins to write to a worker.
func (p *process) attach(other peer, in io.WriteCloser, out io.ReadCloser) {
	p.peer = other
	p.in, p.out = in, out
	p.calls = make(chan *call, 4*maxAhead)
	p.end = sync.OnceFunc(func() { close(p.calls) })
	p.owned.Go(p.write)
}

// write sends the source of the worker and then the calls. It ends when the channel is
// closed; the end of its input ends the worker. It ignores errors: a worker that reads no
// more has ended, which its owner sees.
func (p *process) write() {
	w := bufio.NewWriterSize(p.in, 64<<10)
	_, _ = w.Write(workerSource())
	for c := range p.calls {
		_, _ = fmt.Fprintf(w, `{"id":%d,`, c.id)
		_, _ = w.Write(c.body[1:])
		_ = w.WriteByte('\n')
		if len(p.calls) == 0 {
			_ = w.Flush()
		}
	}
	_ = p.in.Close()
}

// lines calls f with each line that the worker writes, until the worker has ended. f returns
// how long to wait when no more lines are there.
func (p *process) lines(f func([]byte) time.Duration) {
	r := bufio.NewReaderSize(p.out, 64<<10)
	var long []byte
	for {
		line, err := r.ReadSlice('\n')
		if errors.Is(err, bufio.ErrBufferFull) {
			long = append(long, line...)
			continue
		}
		if err != nil {
			return
		}
		if long != nil {
			line, long = append(long, line...), nil
		}
		if pause := f(line); pause > 0 && r.Buffered() == 0 {
			select {
			case <-time.After(pause):
			case <-p.Done():
			}
		}
	}
}

// close waits for all goroutines of a process that has ended.
func (p *process) close() {
	p.owned.Wait()
	_ = p.out.Close()
}
