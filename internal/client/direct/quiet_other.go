//go:build !unix

package direct

import (
	"errors"
	"net"
	"os"
	"time"
)

// quiet reports whether the server has neither closed an idle connection nor written to it.
func quiet(socket net.Conn) bool {
	if socket.SetReadDeadline(time.Now().Add(time.Millisecond)) != nil {
		return false
	}
	_, err := socket.Read(make([]byte, 1))
	return errors.Is(err, os.ErrDeadlineExceeded) && socket.SetReadDeadline(time.Time{}) == nil
}
