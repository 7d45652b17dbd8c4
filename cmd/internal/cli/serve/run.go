package serve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"
)

// Listen opens addr. The default host is 127.0.0.1, because the server has no authentication. The
// default port is 8000.
func Listen(addr string) (net.Listener, error) {
	host, port := "", ""
	if addr != "" {
		var err error
		if host, port, err = net.SplitHostPort(addr); err != nil {
			return nil, fmt.Errorf("listen on %q: %w", addr, err)
		}
	}
	if host == "" {
		host = "127.0.0.1"
	}
	if port == "" {
		port = "8000"
	}
	ln, err := net.Listen("tcp", net.JoinHostPort(host, port))
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", addr, err)
	}
	return ln, nil
}

// lastWords is how long cancelled requests may take to respond before their connections are closed.
const lastWords = 5 * time.Second

// Serve handles requests on ln until ctx ends. Then it accepts no more connections, and open requests
// may take up to grace. After that they are cancelled, and the connections of clients that do not read
// their response are closed.
func Serve(ctx context.Context, ln net.Listener, h http.Handler, grace time.Duration) error {
	background := context.WithoutCancel(ctx)
	requests, cancel := context.WithCancel(background)
	defer cancel()
	srv := &http.Server{
		Handler:           h,
		ReadHeaderTimeout: 10 * time.Second,
		BaseContext:       func(net.Listener) context.Context { return requests },
	}
	served := make(chan error, 1)
	go func() { served <- srv.Serve(ln) }()
	select {
	case err := <-served:
		return fmt.Errorf("serve on %s: %w", ln.Addr(), err)
	case <-ctx.Done():
	}
	err := shutdown(background, srv, grace)
	if errors.Is(err, context.DeadlineExceeded) {
		cancel()
		err = shutdown(background, srv, lastWords)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = srv.Close()
	}
	if first := <-served; !errors.Is(first, http.ErrServerClosed) {
		err = errors.Join(err, first)
	}
	if err != nil {
		return fmt.Errorf("shut down %s: %w", ln.Addr(), err)
	}
	return nil
}

// shutdown waits for the open requests.
func shutdown(ctx context.Context, srv *http.Server, patience time.Duration) error {
	ctx, stop := context.WithTimeout(ctx, patience)
	defer stop()
	return srv.Shutdown(ctx)
}
