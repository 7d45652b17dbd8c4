package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"focus/internal/fault/secret"
)

// TokenVariable has the token. A flag would show it to all users of the machine.
const TokenVariable = "FOCUS_QUEUE_TOKEN"

const (
	defaultName = "run"
	// requestTimeout is the time limit of one request.
	requestTimeout = 10 * time.Second
)

// ErrUnreachable says that no server answers yet.
var ErrUnreachable = errors.New("no NATS server answers")

// ErrUnencrypted says that the token would travel between machines without TLS. It has not been sent.
var ErrUnencrypted = errors.New("it would be used across machines without TLS, so whoever can read the network would get its token, and could run code on the workers")

// Access says how a process proves itself. All texts but Token are paths.
type Access struct {
	Token, Creds string
	// Cert and Key are the certificate of this process. CA has signed the server's certificate.
	Cert, Key, CA string
	// Unencrypted allows a connection between machines without TLS.
	Unencrypted bool
}

// Queue is a connection to the queue of one run. It connects again by itself, and is safe for concurrent use.
type Queue struct {
	// URL is the address for workers, without secrets.
	URL string
	// Exposed says that the connection leaves this machine without TLS.
	Exposed bool

	name string
	conn *nats.Conn
	js   jetstream.JetStream
	// chunk is the size of the parts of a parcel.
	chunk int
	close func()
}

var goodName = regexp.MustCompile(`^[\w-]{0,64}$`)

// Dial connects to nats://HOST:PORT or tls://HOST:PORT. A path names the queue. Commas separate the addresses of the
// nodes of a cluster, and the name then stands after the last one.
func Dial(address string, a Access) (*Queue, error) {
	var nodes []string
	var name string
	shown := masked(address)
	isLocal := true
	for node := range strings.SplitSeq(address, ",") {
		u, err := url.Parse(node)
		if err != nil || name != "" || u.Scheme != "nats" && u.Scheme != "tls" || u.Hostname() == "" || !goodName.MatchString(strings.Trim(u.Path, "/")) {
			return nil, fmt.Errorf("queue %s: want nats://HOST:PORT or tls://HOST:PORT, or several with commas, and at the end perhaps /NAME of letters, digits, _ and -", shown)
		}
		if a.Token == "" && a.Creds == "" && u.User == nil {
			return nil, fmt.Errorf("queue %s: workers run the job's code, so set %s or give NATS credentials with --creds", shown, TokenVariable)
		}
		name = strings.Trim(u.Path, "/")
		u.Path = ""
		isLocal = isLocal && isThisMachine(u.Hostname())
		nodes = append(nodes, u.String())
	}
	options := a.options()
	if !isLocal && !a.Unencrypted {
		options = append(options, nats.Secure()) // the client then gives up before it sends the token
	}
	q, err := connect(strings.Join(nodes, ","), cmp.Or(name, defaultName), options...)
	if errors.Is(err, nats.ErrSecureConnWanted) && a.CA == "" && a.Cert == "" && !strings.Contains(address, "tls://") {
		return nil, fmt.Errorf("queue %s: %w", shown, ErrUnencrypted)
	}
	if err != nil {
		return nil, fmt.Errorf("queue %s: %w", shown, explainError(err))
	}
	if !q.conn.AuthRequired() {
		q.Close()
		return nil, fmt.Errorf("queue %s: the server lets everybody in, so anyone could run code on the workers: start it with --auth TOKEN or with accounts", shown)
	}
	_, errNoTLS := q.conn.TLSConnectionState()
	q.URL = shown
	q.Exposed = errNoTLS != nil && !loopback(q.conn.ConnectedAddr())
	return q, nil
}

// masked returns a list of addresses without their secrets.
func masked(address string) string {
	// It is masked as a whole first, because a comma may be a part of a password.
	nodes := strings.Split(secret.URL(address), ",")
	for i, node := range nodes {
		nodes[i] = secret.URL(node)
	}
	return strings.Join(nodes, ",")
}

func (a Access) options() []nats.Option {
	all := []nats.Option{nats.Token(a.Token)}
	if a.Creds != "" {
		all = []nats.Option{nats.UserCredentials(a.Creds)}
	}
	if a.CA != "" {
		all = append(all, nats.RootCAs(a.CA))
	}
	if a.Cert != "" || a.Key != "" {
		all = append(all, nats.ClientCert(a.Cert, a.Key))
	}
	return all
}

func explainError(err error) error {
	network, _ := errors.AsType[*net.OpError](err)
	switch {
	case errors.Is(err, nats.ErrAuthorization):
		return fmt.Errorf("the server refuses the token in %s, or the credentials: %w", TokenVariable, err)
	case errors.Is(err, nats.ErrNoServers):
		return ErrUnreachable
	case errors.Is(err, io.EOF), network != nil && network.Op != "remote error": // that one is of TLS
		return fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	return err
}

func connect(address, name string, options ...nats.Option) (*Queue, error) {
	conn, err := nats.Connect(address, append(options,
		nats.Name("focus"), nats.Timeout(requestTimeout), nats.MaxReconnects(-1), nats.ReconnectWait(500*time.Millisecond),
		nats.PingInterval(5*time.Second), nats.FlusherTimeout(requestTimeout),
		// A process does not answer its own calls, so it can ask whether another one serves them too.
		nats.NoEcho(),
		// Callers repeat what is lost, so nothing old is kept for a server that comes back.
		nats.ReconnectBufSize(-1), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}),
	)...)
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(requestTimeout))
	if err != nil {
		conn.Close()
		return nil, err
	}
	return &Queue{name: name, conn: conn, js: js, chunk: int(min(conn.MaxPayload()/2, 512<<10)), close: conn.Close}, nil
}

// isThisMachine reports whether a host has only loopback addresses.
func isThisMachine(host string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	addresses, err := net.DefaultResolver.LookupIP(ctx, "ip", host)
	return err == nil && !slices.ContainsFunc(addresses, func(ip net.IP) bool { return !ip.IsLoopback() })
}

func loopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return net.ParseIP(host).IsLoopback()
}

// WorkerArguments returns what follows `focus work` for this queue.
func (q *Queue) WorkerArguments() string {
	if q.Exposed {
		return q.URL + " --unencrypted"
	}
	return q.URL
}

// Beside returns another queue on the same connection.
func (q *Queue) Beside(name string) *Queue {
	return &Queue{URL: q.URL, name: q.name + "-" + name, conn: q.conn, js: q.js, chunk: q.chunk, close: func() {}}
}

// Connected reports whether the server is there now.
func (q *Queue) Connected() bool { return q.conn.IsConnected() }

// Err returns an error if the connection has ended for good, as it does when the token has changed.
func (q *Queue) Err() error {
	if !q.conn.IsClosed() {
		return nil
	}
	return explainError(cmp.Or(q.conn.LastError(), nats.ErrConnectionClosed))
}

// Close sends what is left, and ends the connection and the embedded server.
func (q *Queue) Close() {
	if q.Connected() {
		_ = q.conn.FlushTimeout(time.Second) // nobody could repeat it
	}
	q.close()
}

func (q *Queue) subject(parts ...string) string {
	return "focus." + q.name + "." + strings.Join(parts, ".")
}

func (q *Queue) stream(kind string) string { return "focus-" + q.name + "-" + kind }

func withRequestTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, requestTimeout)
}
