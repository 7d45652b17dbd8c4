package server

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fake"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/rollout"
)

// cluster is a network of fake servers in memory, for tests with a fake clock.
type cluster struct {
	t     *testing.T
	mu    sync.Mutex
	hosts map[string]*fake.Endpoint
	// chat makes the Chat of a policy, and eos is its end of a turn.
	chat func() *render.Chat
	eos  rollout.TokenID
	// between wraps the transport of a policy. It can be nil.
	between func(http.RoundTripper) http.RoundTripper
}

func inCluster(t *testing.T, test func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, hosts: map[string]*fake.Endpoint{}, chat: scripted.NewChat, eos: scripted.IMEnd}
		t.Cleanup(func() {
			for host := range c.hosts {
				c.kill(host)
			}
		})
		test(t, c)
	})
}

// start starts a server, with a name for its weights if one is given.
func (c *cluster) start(host string, cfg fake.Config, weights ...string) *fake.Endpoint {
	cfg.EOS = c.eos
	e, err := fake.StartPipe(cfg)
	require.NoError(c.t, err)
	for _, name := range weights {
		e.SetWeights(name)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hosts[host] = e
	return e
}

func (c *cluster) kill(host string) {
	c.mu.Lock()
	e := c.hosts[host]
	delete(c.hosts, host)
	c.mu.Unlock()
	_ = e.Close() // it complains about connections that were never used
}

func (c *cluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c.mu.Lock()
	e := c.hosts[strings.TrimSuffix(address, ":80")]
	c.mu.Unlock()
	if e == nil {
		return nil, refusedDial()
	}
	return e.Dial(ctx, network, address)
}

// open returns a policy for hosts, such as "a b", and the error of its probe.
func (c *cluster) open(hosts string, change ...func(*Config)) (*Policy, error) {
	cfg := Defaults()
	for host := range strings.FieldsSeq(hosts) {
		cfg.URLs = append(cfg.URLs, "http://"+host)
	}
	for _, f := range change {
		f(&cfg)
	}
	var rt http.RoundTripper = &http.Transport{DialContext: c.dial, MaxIdleConnsPerHost: 1000}
	if c.between != nil {
		rt = c.between(rt)
	}
	p, err := newOver(rt, cfg, c.chat())
	require.NoError(c.t, err)
	c.t.Cleanup(func() { require.NoError(c.t, p.Close()) })
	return p, p.Probe(c.t.Context())
}

func (c *cluster) policy(hosts string, change ...func(*Config)) *Policy {
	p, err := c.open(hosts, change...)
	require.NoError(c.t, err)
	return p
}

// play sends n requests at once and returns who answered with which weights, such as "a:v1 b:v1".
func play(ctx context.Context, t *testing.T, p *Policy, n int) string {
	t.Helper()
	got := make([]string, n)
	var group sync.WaitGroup
	for i := range n {
		group.Go(func() {
			c, err := p.Generate(ctx, prompt(1, rollout.TokenID(i)), sampling(8))
			if assert.NoError(t, err) {
				got[i] = fmt.Sprintf("%s:%s", strings.TrimPrefix(c.Server, "http://"), c.Versions[0].Version)
			}
		})
	}
	group.Wait()
	slices.Sort(got)
	return strings.Join(slices.Compact(got), " ")
}

// steady answers each request after a second.
func steady() fake.Config { return fake.Config{Latency: fake.Latency{Fixed: time.Second}} }

// ofPlay matches the requests of play and not those of a probe.
func ofPlay(r *fake.Request) bool { return len(r.Prompt) == 2 }

// newOver is [New] with a transport.
func newOver(transport http.RoundTripper, cfg Config, chat *render.Chat) (*Policy, error) {
	cfg.Transport = transport
	return New(cfg, chat)
}
