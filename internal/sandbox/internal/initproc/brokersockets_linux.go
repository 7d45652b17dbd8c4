package initproc

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strconv"
	"syscall"
	"time"
)

// All sockets of a sandbox without namespaces are streams of the family AF_UNIX, which send only to their peer. Only
// the broker binds and connects them, to files in the folder of the sandbox. In a container it may not take a file
// from another process, so it makes a new socket, and puts that in place of the caller's.

// socket answers a wish for a socket of another kind.
func (b *broker) socket(c *call) (int, error) {
	family := c.int(0)
	if family == syscall.AF_UNIX {
		return 0, b.refuse("a socket for datagrams", syscall.EACCES)
	}
	if family != syscall.AF_INET && family != syscall.AF_INET6 {
		return 0, syscall.EAFNOSUPPORT
	}
	// With namespaces, a program gets its socket, and an error when it connects. Many catch only that one.
	fd, err := newSocket(c.int(1))
	if err != nil {
		return 0, err
	}
	defer closeFD(fd)
	return b.give(c, fd, anyFD, c.int(1))
}

// newSocket takes only O_NONBLOCK from the flags.
func newSocket(flags int) (int, error) {
	return syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC|flags&syscall.O_NONBLOCK, 0)
}

// socketFlags returns the flags of the socket in the first argument.
func (c *call) socketFlags() (int, error) {
	flags, err := strconv.ParseInt(c.field("fdinfo/"+strconv.Itoa(c.int(0)), "flags"), 8, 64)
	if err != nil {
		return 0, syscall.EBADF
	}
	return int(flags), nil
}

// address returns the address of bind or connect.
func (b *broker) address(c *call) ([]byte, error) {
	if c.int(2) < 2 || c.int(2) > syscall.SizeofSockaddrAny {
		return nil, syscall.EINVAL
	}
	address := make([]byte, c.int(2))
	return address, b.read(c, c.args[1], address)
}

// whyNoAnswer returns the error of connect in a namespace that has only a loopback interface, and no server.
func whyNoAnswer(address []byte) error {
	family := binary.NativeEndian.Uint16(address)
	switch {
	case family == syscall.AF_INET && len(address) >= 8:
		if ip := address[4:8]; ip[0] != 127 && !bytes.Equal(ip, make([]byte, 4)) {
			return syscall.ENETUNREACH
		}
	case family == syscall.AF_INET6 && len(address) >= 24:
		if ip := address[8:24]; ip[15] > 1 || !bytes.Equal(ip[:15], make([]byte, 15)) {
			return syscall.ENETUNREACH
		}
	}
	return syscall.ECONNREFUSED
}

// socketFile returns the file that an address names. For an address of another family, the place is not own.
func (b *broker) socketFile(c *call, address []byte, last lastLink) (place, error) {
	if binary.NativeEndian.Uint16(address) != syscall.AF_UNIX {
		return place{}, nil
	}
	name, _, _ := bytes.Cut(address[2:], []byte{0})
	if len(name) == 0 {
		// An abstract name would be the host's, so it gets a file.
		return b.locate(fmt.Sprintf("%s/.socket-%x", b.temp, hash(address)), last)
	}
	return b.locateFrom(c, atCWD, string(name), last)
}

// hash is FNV-1a with 32 bits.
func hash(data []byte) uint32 {
	sum := uint32(2166136261)
	for _, b := range data {
		sum = (sum ^ uint32(b)) * 16777619
	}
	return sum
}

func (b *broker) bind(c *call) error {
	address, err := b.address(c)
	if err != nil {
		return err
	}
	p, err := b.socketFile(c, address, keepLink)
	if err != nil {
		return err
	}
	if !p.own {
		return b.refuse("a server on a port", syscall.EACCES)
	}
	flags, err := c.socketFlags()
	if err != nil {
		return err
	}
	fd, err := newSocket(flags)
	if err != nil {
		return err
	}
	defer closeFD(fd)
	// Programs pass the name from getsockname on to their clients, so it must be a path that those can use.
	const maxName = len(syscall.RawSockaddrUnix{}.Path) - 1
	name, dir, err := b.handle(p.real, keepLink)
	if err != nil {
		return err
	}
	defer closeFD(dir)
	// If neither of these fits, as with a very long sandbox.dir, clients must use the name that the server has given.
	switch {
	case len(p.real) <= maxName:
		name = p.real
	case len(p.named) <= maxName && !p.moved:
		name = p.named
	}
	err = underLandlock(b.ruleset, func() error { return syscall.Bind(fd, &syscall.SockaddrUnix{Name: name}) })
	if err != nil {
		return err
	}
	_, err = b.give(c, fd, c.int(0), flags)
	return err
}

func (b *broker) connect(c *call) error {
	address, err := b.address(c)
	if err != nil {
		return err
	}
	p, err := b.socketFile(c, address, followLink)
	if err != nil {
		return err
	}
	if !p.own {
		return whyNoAnswer(address)
	}
	flags, err := c.socketFlags()
	if err != nil {
		return err
	}
	err = b.connectOnce(c, p.real, flags)
	if err != syscall.EAGAIN || flags&syscall.O_NONBLOCK != 0 {
		return err
	}
	// The queue of the server is full. The caller waits for it, and the broker must not.
	go func() {
		for err == syscall.EAGAIN && b.isWaiting(c) {
			<-time.After(tick / 10)
			err = b.connectOnce(c, p.real, flags)
		}
		b.answer(c, 0, err)
	}()
	return errLater
}

func (b *broker) connectOnce(c *call, real string, flags int) error {
	file, err := b.pin(real)
	if err != nil {
		return err
	}
	defer closeFD(file)
	fd, err := newSocket(syscall.O_NONBLOCK)
	if err != nil {
		return err
	}
	defer closeFD(fd)
	if err := syscall.Connect(fd, &syscall.SockaddrUnix{Name: fdPath(file)}); err != nil {
		return err
	}
	if err := syscall.SetNonblock(fd, flags&syscall.O_NONBLOCK != 0); err != nil {
		return err
	}
	_, err = b.give(c, fd, c.int(0), flags)
	return err
}
