package metrics

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// clientTimeout ends the connection of a client that neither sends nor reads.
const clientTimeout = 2 * time.Minute

// Server serves the routes of a [Process].
type Server struct {
	// URL has the port that was chosen for port 0.
	URL     string
	server  *http.Server
	serving sync.WaitGroup
}

// Listen serves /metrics and /healthz at host:port, under any host name.
func Listen(address string, p *Process) (*Server, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	s := &Server{URL: "http://" + listener.Addr().String()}
	s.server = &http.Server{
		Handler: p.handler(), ReadTimeout: clientTimeout, WriteTimeout: clientTimeout,
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
	}
	s.serving.Go(func() { _ = s.server.Serve(listener) }) // the job goes on without it, and the probes show the loss
	return s, nil
}

// Close frees the port. It can be called again.
func (s *Server) Close() {
	_ = s.server.Close() // it only reports errors of the listener, which is no longer needed
	s.serving.Wait()
}

func (p *Process) handler() http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(p, collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	routes := http.NewServeMux()
	routes.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}))
	routes.HandleFunc("GET /healthz", p.health)
	return routes
}

func (p *Process) health(w http.ResponseWriter, _ *http.Request) {
	now := p.currentState()
	if now == failed {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_, _ = fmt.Fprintln(w, now) // a client that has left needs no answer
}
