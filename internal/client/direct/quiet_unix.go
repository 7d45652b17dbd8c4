//go:build unix

package direct

import (
	"net"
	"syscall"
)

// quiet reports whether the server has neither closed an idle connection nor written to it.
func quiet(socket net.Conn) bool {
	raw, err := socket.(*net.TCPConn).SyscallConn()
	if err != nil {
		return false
	}
	var read error
	err = raw.Control(func(fd uintptr) { _, read = syscall.Read(int(fd), make([]byte, 1)) })
	return err == nil && read == syscall.EAGAIN
}
