package initproc

import (
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
)

// sockets are the listeners of focus in the sandbox, and their connections. Package net would delay the start.
type sockets struct {
	mu     sync.Mutex
	lastID int
	files  map[int]*os.File
	// awaited counts the waits of OpAwait, and sending the writes that have not ended.
	awaited, sending atomic.Int32
}

const socketFlags = syscall.SOCK_CLOEXEC | syscall.SOCK_NONBLOCK

func (s *sockets) add(fd int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastID++
	s.files[s.lastID] = os.NewFile(uintptr(fd), "socket")
	return s.lastID
}

// file returns nil for a socket that is closed. The methods of nil fail.
func (s *sockets) file(id int) *os.File {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.files[id]
}

func (s *sockets) listen(port int, _ []byte) (Listener, []byte, error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|socketFlags, 0)
	if err != nil {
		return Listener{}, nil, err
	}
	err = errors.Join(
		syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1),
		syscall.SetsockoptInt(fd, syscall.IPPROTO_TCP, syscall.TCP_NODELAY, 1),
		syscall.Bind(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}),
		syscall.Listen(fd, 512),
	)
	address, nameErr := syscall.Getsockname(fd)
	if err := errors.Join(err, nameErr); err != nil {
		return Listener{}, nil, errors.Join(err, syscall.Close(fd))
	}
	return Listener{s.add(fd), address.(*syscall.SockaddrInet4).Port}, nil, nil
}

func (s *sockets) accept(id int, _ []byte) (int, []byte, error) {
	raw, err := s.file(id).SyscallConn()
	if err != nil {
		return 0, nil, err
	}
	var fd int
	waitErr := raw.Read(func(listener uintptr) bool {
		for {
			fd, _, err = syscall.Accept4(int(listener), socketFlags)
			if err != syscall.EINTR && err != syscall.ECONNABORTED {
				return err != syscall.EAGAIN // false waits for the next connection
			}
		}
	})
	if err := errors.Join(waitErr, err); err != nil {
		return 0, nil, err
	}
	return s.add(fd), nil, nil
}

// connect does not wait for a server whose queue is full, because each wait would take a thread.
func (s *sockets) connect(to Address, _ []byte) (int, []byte, error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|socketFlags, 0)
	if err != nil {
		return 0, nil, err
	}
	// The first write waits for the connection, and fails if it was refused.
	err = syscall.Connect(fd, &syscall.SockaddrInet4{Port: to.Port, Addr: to.IP})
	if err != nil && err != syscall.EINPROGRESS {
		return 0, nil, errors.Join(err, syscall.Close(fd))
	}
	return s.add(fd), nil, nil
}

func (s *sockets) receive(id int, _ []byte) (none, []byte, error) {
	b := make([]byte, 4*chunk)
	n, _ := s.file(id).Read(b) // any error ends the connection
	return none{}, b[:n], nil
}

func (s *sockets) send(id int, data []byte) (none, []byte, error) {
	s.sending.Add(1)
	defer s.sending.Add(-1)
	_, err := s.file(id).Write(data)
	return none{}, nil, err
}

func (s *sockets) await(begins bool, _ []byte) (none, []byte, error) {
	if begins {
		s.awaited.Add(1)
	} else {
		s.awaited.Add(-1)
	}
	return none{}, nil, nil
}

// waitsForFocus reports whether a download is on its way, and no client holds it up, as in `curl URL | sleep 100`.
func (s *sockets) waitsForFocus() bool { return s.awaited.Load() > 0 && s.sending.Load() == 0 }

func (s *sockets) hangUp(id int, _ []byte) (none, []byte, error) {
	closeAll(s.file(id))
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.files, id)
	return none{}, nil, nil
}
