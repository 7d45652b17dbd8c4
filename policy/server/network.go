package server

import (
	"cmp"
	"fmt"
	"net/http"

	"focus/internal/client/direct"
	"focus/internal/fault/notice"
	"focus/policy/internal/dialect"
)

// network makes the connections to the servers. All of them share one transport and one API key.
type network struct {
	transport http.RoundTripper
	apiKey    string
}

// connect returns a connection to the server at an address. It sends nothing.
func (n network) connect(address string) (*dialect.Conn, error) {
	conn, err := dialect.NewConn(address, n.transport)
	if err != nil {
		return nil, err
	}
	return conn.WithKey(n.apiKey), nil
}

// closeIdle closes the connections that have no request.
func (n network) closeIdle() {
	if t, ok := n.transport.(interface{ CloseIdleConnections() }); ok {
		t.CloseIdleConnections()
	}
}

// openRequestLimit returns how many requests may be open on all servers together. They get at most half of the
// files that the process may open. It warns if the configuration asks for many more.
func openRequestLimit(connections, files int, warnings *notice.Channel) int {
	maxOpen := min(cmp.Or(connections, files), files/2)
	if maxOpen < connections && connections > limitWithoutLoad {
		warnings.WarnEach(notice.ServerSetup, fmt.Sprintf("policy.connections is %d, but this process may open only %d files, so it uses %d; raise ulimit -n", connections, files, maxOpen))
	}
	return maxOpen
}

// newTransport returns the transport for real servers. With several replicas, idle connections get at most a quarter
// of the files that the process may open.
func newTransport(cfg Config, maxOpen, files int) *direct.Transport {
	if cfg.URL == "" {
		return &direct.Transport{MaxIdle: files / 4}
	}
	return &direct.Transport{MaxIdle: maxOpen}
}
