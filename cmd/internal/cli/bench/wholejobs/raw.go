package wholejobs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync"

	"focus/cmd/internal/cli/bench"
)

// recordRequests plays a few tasks and returns the requests that focus sent.
func (r *runner) recordRequests(ctx context.Context, w workload, server string) ([][]byte, error) {
	target, err := url.Parse(server)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	var bodies [][]byte
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.ErrorLog = log.New(io.Discard, "", 0) // focus reports what fails
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	proxy := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, err := io.ReadAll(req.Body)
		if err == nil && req.URL.Path == "/v1/completions" {
			mu.Lock()
			bodies = append(bodies, body)
			mu.Unlock()
		}
		req.Body = io.NopCloser(bytes.NewReader(body))
		forward.ServeHTTP(w, req)
	})}
	var serving sync.WaitGroup
	serving.Go(func() { _ = proxy.Serve(listener) }) // if it ends early, the job fails
	w.tasks = min(w.tasks, max(2, 16/w.turns))
	one, err := r.playFocus(ctx, w, "http://"+listener.Addr().String())
	err = errors.Join(err, proxy.Close())
	serving.Wait()
	if err != nil {
		return nil, err
	}
	mu.Lock()
	defer mu.Unlock()
	// Before its first turn, focus probes the server on the same route.
	probes := len(bodies) - int(one.Turns)
	if probes < 0 {
		return nil, fmt.Errorf("only %d of %d turns went to /v1/completions, so the raw client cannot repeat them", len(bodies), one.Turns)
	}
	return bodies[probes:], nil
}

// playRaw sends as many requests as focus did, from this process.
func playRaw(ctx context.Context, server string, bodies [][]byte, focusRun run) (run, error) {
	client, err := bench.NewRaw(bench.RawConfig{URL: server, Bodies: bodies, Concurrency: min(focusRun.Rollouts, connections)})
	if err != nil {
		return run{}, err
	}
	defer client.Close()
	c, err := bench.Compare(ctx, bench.Plan{Turns: max(1, int(focusRun.Turns)-1), Warmup: 1, Rounds: 1}, client)
	if err != nil {
		return run{}, err
	}
	turns := float64(focusRun.Turns)
	return run{CPU: turns * c.Series[0].CPU.Median / 1e6, Wall: turns / c.Series[0].Rate.Median}, nil
}
