package server

import (
	"cmp"
	"context"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/bench/fake"
	"focus/internal/base/blame"
)

// BenchmarkRouting compares the pool with each policy of the real vllm-router. All run at the same
// time, each with four replicas of its own. FOCUS_ROUTER_PYTHON is a Python that has the router.
func BenchmarkRouting(b *testing.B) {
	python := os.Getenv("FOCUS_ROUTER_PYTHON")
	if python == "" {
		b.Skip("FOCUS_ROUTER_PYTHON is not set")
	}
	names := []string{"pool", "round_robin", "power_of_two", "cache_aware", "consistent_hash", "sticky_least_loaded"}
	for _, w := range workloads() {
		b.Run(w.name, func(b *testing.B) {
			got := make([]outcome, len(names))
			ctx, stop := context.WithCancel(b.Context())
			var runs []func()
			for i, name := range names {
				replicas, p := contender(b, python, name)
				runs = append(runs, func() { got[i] = w.run(ctx, b, replicas, p) })
			}
			var needed, others sync.WaitGroup
			needed.Go(runs[0])
			needed.Go(runs[1])
			for _, run := range runs[2:] {
				others.Go(run)
			}
			needed.Wait()
			stop() // what is slower than round robin need not end
			others.Wait()
			for i, name := range names {
				b.Logf("%-20s %8.0f prompt tokens computed, %.1f s", name, got[i].computed, got[i].seconds)
			}
			best := slices.MinFunc(got[1:], func(a, b outcome) int { return cmp.Compare(a.seconds, b.seconds) })
			b.ReportMetric(got[0].computed/got[1].computed, "tokens/round-robin")
			b.ReportMetric(got[0].seconds/best.seconds, "time/best-router")
		})
	}
}

// contender starts four replicas, and a router with this policy unless the name is "pool".
func contender(b *testing.B, python, name string) (replicas []*fake.Endpoint, p *Policy) {
	cfg := Defaults()
	for range 4 {
		r, err := fake.Start(replicaConfig())
		require.NoError(b, err)
		b.Cleanup(func() { require.NoError(b, r.Close()) })
		replicas, cfg.URLs = append(replicas, r), append(cfg.URLs, r.URL)
	}
	if name != "pool" {
		port := freePort(b)
		router := exec.CommandContext(b.Context(), python, append([]string{"-m", "vllm_router.launch_router", "--policy", name, "--log-level", "error",
			"--host", "127.0.0.1", "--port", port, "--prometheus-host", "127.0.0.1", "--prometheus-port", freePort(b), "--worker-urls"}, cfg.URLs...)...)
		router.Stderr = os.Stderr
		require.NoError(b, router.Start())
		b.Cleanup(func() { _ = router.Wait() }) // its context has killed it
		cfg.URLs = []string{"http://127.0.0.1:" + port}
	}
	p = newPolicy(b, cfg)
	ctx := blame.WithPatience(b.Context(), &blame.Patience{Limit: time.Minute})
	require.NoError(b, blame.Await(ctx, func() error { return p.Probe(ctx) }), name)
	return replicas, p
}

func freePort(b *testing.B) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(b, err)
	require.NoError(b, l.Close())
	return strconv.Itoa(l.Addr().(*net.TCPAddr).Port)
}
