package python

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"sync"
	"time"

	"focus/internal/child"
)

// maxAhead is the most calls that a worker has got and not answered.
const maxAhead = 256

// process is a running worker. Its frames are lines of JSON; see wire.md.
type process struct {
	*child.Process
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
func startProcess(cmd *exec.Cmd, printed io.Writer) (_ *process, err error) {
	p := &process{calls: make(chan *call, 4*maxAhead)}
	p.log.CopyTo(printed)
	if p.Process, err = child.Start(cmd, &p.log); err != nil {
		return nil, err
	}
	p.end = sync.OnceFunc(func() { close(p.calls) })
	p.owned.Go(p.write)
	return p, nil
}

// write sends the source of the worker and then the calls. It ends when the channel is
// closed; the end of its input ends the worker. It ignores errors: a worker that reads no
// more has ended, which its owner sees.
func (p *process) write() {
	w := bufio.NewWriterSize(p.In, 64<<10)
	_, _ = w.Write(workerSource())
	for c := range p.calls {
		_, _ = fmt.Fprintf(w, `{"id":%d,`, c.id)
		_, _ = w.Write(c.body[1:])
		_ = w.WriteByte('\n')
		if len(p.calls) == 0 {
			_ = w.Flush()
		}
	}
	_ = p.In.Close()
}

// lines calls f with each line that the worker writes, until the worker has ended. f returns
// how long to wait when no more lines are there.
func (p *process) lines(f func([]byte) time.Duration) {
	r := bufio.NewReaderSize(p.Out, 64<<10)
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
	_ = p.Out.Close()
}
