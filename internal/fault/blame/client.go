package blame

import (
	"errors"
	"io"
	"net"
	"net/url"
	"syscall"

	"golang.org/x/sys/unix"
)

// The types of Go's errors in the [table]: a connection that could not be made, and any other fault of one.
const (
	goDial    = "go:dial"
	goNetwork = "go:network"
)

// OfStatus returns the verdict of an HTTP status that is no success, from a server that focus calls.
func OfStatus(status int) Verdict { return ruleFor(Evidence{Status: status}, Model{}).server }

// OfConnection returns the verdict of a request without an answer. The server is Gone if no connection could
// be made. Any other error is Infrastructure.
func OfConnection(err error) Verdict { return ruleFor(connectionOf(err), Model{}).server }

func connectionOf(err error) Evidence {
	if e, ok := errors.AsType[*net.OpError](err); ok && (e.Op == "dial" || e.Op == "proxyconnect") {
		return Evidence{Types: []string{goDial}}
	}
	return Evidence{Types: []string{goNetwork}}
}

// OutOfCredit reports whether the answer of a model's API says that its account is empty.
func OutOfCredit(answer []byte) bool { return noCredit.Match(answer) }

// Behind returns the verdict of an error that a tool written in Go has returned. It looks at what is behind
// the tool: the verdict is Outage if a connection to a service failed, or if the disk is full.
func Behind(err error) Verdict {
	if v := Of(err); v != Infrastructure {
		return v
	}
	// A mark counts even if it says Infrastructure: whoever set it knew more than the type of the error tells.
	if m, ok := errors.AsType[marked](err); ok {
		return m.verdict
	}
	var e Evidence
	_, network := errors.AsType[*net.OpError](err)
	_, lookup := errors.AsType[*net.DNSError](err)
	// EOF alone can be the end of a file. In an HTTP request it means that the server has closed the connection.
	_, request := errors.AsType[*url.Error](err)
	if network || lookup || request && errors.Is(err, io.EOF) {
		e = connectionOf(err)
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		e.Errno = unix.ErrnoName(errno)
	}
	// A Go tool says itself what the model has caused, with env.Refuse.
	if v := ruleFor(e, Model{}).service; v != Policy {
		return v
	}
	return Infrastructure
}
