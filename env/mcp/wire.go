package mcp

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	sdk "github.com/modelcontextprotocol/go-sdk/mcp"
)

// tap wraps an MCP connection, and keeps the answer to the last request as the server wrote it. The SDK reads JSON into
// maps, which lose the order of keys and the digits of large numbers.
type tap struct {
	sdk.Connection
	transport sdk.Transport

	mu     sync.Mutex
	asked  jsonrpc.ID
	result json.RawMessage
	// agreed is the version of the protocol in the first answer.
	agreed struct{ ProtocolVersion string }
}

func (t *tap) Connect(ctx context.Context) (_ sdk.Connection, err error) {
	t.Connection, err = t.transport.Connect(ctx)
	return t, err
}

func (t *tap) Write(ctx context.Context, m jsonrpc.Message) error {
	if r, ok := m.(*jsonrpc.Request); ok && r.IsCall() {
		t.mu.Lock()
		t.asked = r.ID
		t.result = nil
		t.mu.Unlock()
	}
	return t.Connection.Write(ctx, m)
}

func (t *tap) Read(ctx context.Context) (jsonrpc.Message, error) {
	m, err := t.Connection.Read(ctx)
	t.mu.Lock()
	defer t.mu.Unlock()
	if r, ok := m.(*jsonrpc.Response); ok && r.ID == t.asked {
		t.result = r.Result
		if t.agreed.ProtocolVersion == "" {
			_ = json.Unmarshal(r.Result, &t.agreed) // ignore the error, because the MCP SDK reports an answer that cannot be read
		}
	}
	return m, err
}

// last reads the answer to the last request into v.
func (t *tap) last(v any) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return json.Unmarshal(t.result, v)
}

func (t *tap) version() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.agreed.ProtocolVersion
}

// maxLine is the most bytes of one line on the standard output of an MCP server.
const maxLine = 64 << 20

// messages reads the JSON-RPC messages on the standard output of an MCP server, and moves whatever else its code has
// printed there to the log.
type messages struct {
	io.Closer
	lines *bufio.Scanner
	log   io.Writer
	next  bytes.Buffer
}

func messagesOf(out io.ReadCloser, log io.Writer) *messages {
	m := &messages{Closer: out, lines: bufio.NewScanner(out), log: log}
	m.lines.Buffer(nil, maxLine)
	return m
}

func (m *messages) Read(b []byte) (int, error) {
	for m.next.Len() == 0 {
		if !m.lines.Scan() {
			return 0, cmp.Or(m.lines.Err(), io.EOF)
		}
		line := m.lines.Bytes()
		at := messageStart(line)
		if at > 0 {
			_, _ = fmt.Fprintf(m.log, "%s\n", line[:at]) // the log is in memory, so this cannot fail
		}
		if at < len(line) {
			fmt.Fprintf(&m.next, "%s\n", bytes.TrimSpace(line[at:]))
		}
	}
	return m.next.Read(b)
}

// messageStart returns where the JSON-RPC message in a line begins, or the length of the line if it has none. Text that
// the server's code has printed without a newline can stand before the message.
func messageStart(line []byte) int {
	for _, start := range []string{`{`, `{"jsonrpc"`} {
		var m struct{ JSONRPC string }
		if at := bytes.Index(line, []byte(start)); at >= 0 && json.Unmarshal(line[at:], &m) == nil && m.JSONRPC != "" {
			return at
		}
	}
	return len(line)
}
