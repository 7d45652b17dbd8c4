package sandbox

import (
	"context"
	"fmt"
	"io"
	"net"
	"time"

	"focus/internal/sandbox/internal/initproc"
)

// maxConnections bounds what a sandbox can make focus hold. Further ones wait.
const maxConnections = 64

type listener struct {
	initproc.Listener
	box *Box
	// slots has an element for each open connection.
	slots  chan struct{}
	ctx    context.Context
	cancel func()
}

// Listen listens on a port of the sandbox's own 127.0.0.1, or on a free one for 0. Connections come through
// the init process, so they open no way to the host. A listener ends with the sandbox, and is in no snapshot.
func (b *Box) Listen(ctx context.Context, port int) (net.Listener, error) {
	return b.listen(ctx, port, maxConnections)
}

func (b *Box) listen(ctx context.Context, port, connections int) (net.Listener, error) {
	l := &listener{box: b, slots: make(chan struct{}, connections)}
	if _, err := b.call(ctx, initproc.OpListen, port, nil, &l.Listener); err != nil {
		return nil, fmt.Errorf("listen on port %d: %w", port, err)
	}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l, nil
}

func (l *listener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: l.Port} }

func (l *listener) Close() error {
	l.cancel()
	l.hangUp(l.ID)
	return nil
}

func (l *listener) hangUp(id int) {
	_, _ = l.box.call(context.Background(), initproc.OpHangUp, id, nil, nil) // an error has ended the box
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case l.slots <- struct{}{}:
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
	var id int
	if _, err := l.box.call(context.Background(), initproc.OpAccept, l.ID, nil, &id); err != nil {
		<-l.slots
		return nil, fmt.Errorf("%w: %v", net.ErrClosed, err)
	}
	return l.relay(id), nil
}

// relay returns this end of a connection in the sandbox, which has a slot.
func (l *listener) relay(id int) net.Conn {
	// The pipe has the deadlines that a server needs. Both goroutines end when either side closes.
	ours, theirs := net.Pipe()
	go l.receive(id, ours)
	go l.send(id, ours)
	return theirs
}

// receive copies from a connection in the sandbox until either side closes.
func (l *listener) receive(id int, to net.Conn) {
	defer func() { _ = to.Close() }() // a pipe cannot fail
	for {
		data, _ := l.box.call(context.Background(), initproc.OpReceive, id, nil, nil)
		if len(data) == 0 {
			return
		}
		if _, err := to.Write(data); err != nil {
			return
		}
	}
}

const (
	// A read of bulkRead bytes, as of a full record of TLS, is likely a part of a large file. Calls then carry up
	// to bulkCall bytes, because each costs more than its bytes do.
	bulkRead = 16 << 10
	bulkCall = 128 << 10
)

// readMore reads what comes within a millisecond. An error other than the deadline returns at the next read.
func readMore(from net.Conn, into []byte) int {
	_ = from.SetReadDeadline(time.Now().Add(time.Millisecond)) // it fails only for a pipe that is closed
	n, _ := io.ReadFull(from, into)
	_ = from.SetReadDeadline(time.Time{})
	return n
}

// send copies to a connection in the sandbox until either side closes, and then frees its slot.
func (l *listener) send(id int, from net.Conn) {
	data := make([]byte, 32<<10)
	for {
		n, err := from.Read(data)
		if n >= bulkRead && err == nil {
			data = append(data, make([]byte, bulkCall-len(data))...)
			n += readMore(from, data[n:])
		}
		if n > 0 {
			_, err = l.box.call(context.Background(), initproc.OpSend, id, data[:n], nil)
		}
		if err != nil {
			break
		}
	}
	_ = from.Close() // a pipe cannot fail
	l.hangUp(id)
	<-l.slots
}
