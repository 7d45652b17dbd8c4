package mcp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"time"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"focus/env/remote"
	"focus/internal/client/child"
	"focus/internal/fault/blame"
)

// grace is how long a server that focus started may take to end.
const grace = 2 * time.Second

// logLines is how much of a server's log an error shows.
const logLines = 10

// connection is one session of a server.
type connection struct {
	session *sdk.ClientSession
	server  string
	cfg     remote.Config
	wire    tap
	// process is the server that focus started for the session; nil for HTTP.
	process *child.Process
	log     child.Log
}

// connect opens a session, for which it starts a process if the server has a command.
func (p *protocol) connect(ctx context.Context) (*connection, error) {
	c := &connection{server: p.server(), cfg: p.cfg.Config}
	c.wire.transport = &sdk.StreamableClientTransport{
		Endpoint: p.cfg.URL, HTTPClient: &http.Client{Transport: statuses{p.http.Transport, &c.wire}}, DisableStandaloneSSE: true, MaxRetries: -1,
	}
	if len(p.cfg.Command) > 0 {
		var err error
		if c.process, err = child.Start(exec.Command(p.cfg.Command[0], p.cfg.Command[1:]...), &c.log); err != nil {
			return nil, c.failure(remote.Broken, "start it", err)
		}
		c.wire.transport = &sdk.IOTransport{Reader: messagesOf(c.process.Out, &c.log), Writer: c.process.In}
	}
	client := sdk.NewClient(&sdk.Implementation{Name: "focus", Title: p.cfg.Client(), Version: "1"}, &sdk.ClientOptions{Capabilities: &sdk.ClientCapabilities{}})
	session, err := client.Connect(ctx, &c.wire, &sdk.ClientSessionOptions{ProtocolVersion: version})
	c.session = session
	if err := p.code.Unchanged(); err != nil { // by now the process has read its files
		return nil, errors.Join(err, c.close())
	}
	if err != nil {
		if e, ok := errors.AsType[*remote.StatusError](err); ok && e.Status == http.StatusNotFound {
			err = fmt.Errorf("%w: the address of an MCP server usually ends with /mcp", err)
		}
		return nil, errors.Join(c.failure(causeOf(err), "open a session", err), c.close())
	}
	return c, nil
}

// statuses makes an error of an answer that refuses a new session or concerns the whole server,
// because the SDK leaves out its status. It also sends the agreed version, which the SDK cannot pass
// through a [tap].
type statuses struct {
	http.RoundTripper
	wire *tap
}

func (s statuses) RoundTrip(r *http.Request) (*http.Response, error) {
	agreed := s.wire.version()
	if agreed != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Mcp-Protocol-Version", agreed)
	}
	answer, err := s.RoundTripper.RoundTrip(r)
	if err != nil || answer.StatusCode < 400 {
		return answer, err
	}
	if v := blame.OfStatus(answer.StatusCode); agreed != "" && v != blame.Gone && v != blame.Job {
		return answer, nil
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(answer.Body, 500)) // it only explains the status
	return nil, &remote.StatusError{Path: r.URL.Path, Status: answer.StatusCode, Body: string(body)}
}

// causeOf returns why no session could be opened.
func causeOf(err error) remote.Cause {
	if e, ok := errors.AsType[*remote.StatusError](err); ok {
		return remote.CauseOf(e.Status)
	}
	if _, ok := errors.AsType[*url.Error](err); ok {
		return remote.Unreachable
	}
	return remote.Broken
}

// failure returns an error that says how the server ended, if it did.
func (c *connection) failure(why remote.Cause, doing string, err error) error {
	err = fmt.Errorf("%s: %w", doing, err)
	if c.process != nil && errors.Is(err, sdk.ErrConnectionClosed) {
		_ = c.process.Close(grace) // the connection has ended, so only how the process ended is of use
		err = fmt.Errorf("%w: the server ended with %s; it wrote last:\n%s", err, c.process.How(), strings.Join(c.log.Last(logLines), "\n"))
	}
	return &remote.Error{Why: why, Server: c.server, Err: err}
}

// close ends the session.
func (c *connection) close() error {
	if c.session != nil {
		_ = c.session.Close() // nothing was left to do in it, so an error is of no use
	}
	if c.process != nil {
		return c.process.Close(grace)
	}
	return nil
}
