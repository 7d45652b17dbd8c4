package queue

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// Listen starts a NATS server in this process, which keeps parcels in dir. Port 0 is a free one.
func Listen(address, dir string, a Access) (*Queue, error) {
	o, err := a.serverOptions(address, dir)
	if err != nil {
		return nil, fmt.Errorf("listen at %s: %w", address, err)
	}
	s, err := server.NewServer(o)
	if err != nil {
		return nil, fmt.Errorf("listen at %s: %w", address, err)
	}
	stop := func() {
		s.Shutdown()
		s.WaitForShutdown()
	}
	q, err := startAndConnect(s, a.Token)
	if err != nil {
		stop()
		return nil, fmt.Errorf("listen at %s: %w", address, err)
	}
	at, scheme := s.Addr().(*net.TCPAddr), "nats://"
	host, _, _ := net.SplitHostPort(address)
	if name, err := os.Hostname(); err == nil && at.IP.IsUnspecified() {
		host = name
	}
	if a.Cert != "" {
		scheme = "tls://"
	}
	q.URL = scheme + net.JoinHostPort(host, strconv.Itoa(at.Port))
	q.Exposed = a.Cert == "" && !at.IP.IsLoopback()
	q.close = func() {
		q.conn.Close()
		stop()
	}
	return q, nil
}

func (a Access) serverOptions(address, dir string) (*server.Options, error) {
	if a.Token == "" {
		return nil, fmt.Errorf("workers run the job's code, so set %s to a secret, here and for each worker", TokenVariable)
	}
	if a.Creds != "" || a.CA != "" {
		return nil, errors.New("--creds and --tls-ca are for connecting to a server; the embedded one takes a token, --tls-cert and --tls-key")
	}
	host, number, err := net.SplitHostPort(address)
	port, errPort := strconv.ParseUint(number, 10, 16)
	if err != nil || errPort != nil {
		return nil, errors.New("want HOST:PORT, such as 127.0.0.1:4222")
	}
	o := &server.Options{
		Host: host, Port: cmp.Or(int(port), server.RANDOM_PORT), Authorization: a.Token, JetStream: true, StoreDir: dir, NoSigs: true,
		AuthTimeout: requestTimeout.Seconds(), TLSTimeout: requestTimeout.Seconds(),
	}
	if a.Cert != "" || a.Key != "" {
		pair, err := tls.LoadX509KeyPair(a.Cert, a.Key)
		if err != nil {
			return nil, fmt.Errorf("--tls-cert and --tls-key: %w", err)
		}
		o.TLSConfig = &tls.Config{Certificates: []tls.Certificate{pair}}
	}
	if o.TLSConfig == nil && !a.Unencrypted && !isThisMachine(host) {
		return nil, ErrUnencrypted
	}
	return o, nil
}

func startAndConnect(s *server.Server, token string) (*Queue, error) {
	if err := start(s); err != nil {
		return nil, err
	}
	return connect("", defaultName, nats.InProcessServer(s), nats.Token(token))
}

// start returns when the server takes connections, or has logged why it cannot.
func start(s *server.Server) error {
	failed := make(fatalLogger, 1)
	s.SetLogger(failed, false, false)
	s.Start()
	for len(failed) == 0 {
		if s.ReadyForConnections(100 * time.Millisecond) {
			return nil
		}
	}
	return <-failed
}

// fatalLogger is a log that keeps only why the server cannot start.
type fatalLogger chan error

func (f fatalLogger) Fatalf(format string, args ...any) {
	select {
	case f <- fmt.Errorf(format, args...):
	default:
	}
}

func (fatalLogger) Noticef(string, ...any) {}
func (fatalLogger) Warnf(string, ...any)   {}
func (fatalLogger) Errorf(string, ...any)  {}
func (fatalLogger) Debugf(string, ...any)  {}
func (fatalLogger) Tracef(string, ...any)  {}
