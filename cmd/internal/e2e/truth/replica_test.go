package truth

import (
	"context"
	"crypto/rand"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/cmd/internal/cli/serve"
	"focus/policy"
	"focus/policy/tinylm"
	"focus/rollout"
)

// sample is a token with all that came before it, as a hash, and its logprob.
type sample struct {
	context uint64
	logprob uint32
}

func extend(context uint64, id int32) uint64 { return (context ^ uint64(id+1)) * 0x9e3779b97f4a7c15 }

// sampleLog has the folders of the weights that gave each sample. It is the oracle for versions.
type sampleLog struct {
	mu      sync.Mutex
	weights map[sample][]string
}

func (l *sampleLog) add(prompt []rollout.TokenID, c rollout.Completion, weights string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var context uint64
	for i, id := range slices.Concat(prompt, c.Tokens) {
		context = extend(context, int32(id))
		if i >= len(prompt) {
			s := sample{context, math.Float32bits(c.Logprobs[i-len(prompt)])}
			l.weights[s] = append(l.weights[s], weights)
		}
	}
}

func (l *sampleLog) of(s sample) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.weights[s])
}

// process is a server from its start to its restart. It has the routes of vLLM.
type process struct {
	http.Handler
	sampleLog *sampleLog
	mu        sync.RWMutex // a load waits for the replies under way
	model     *tinylm.Policy
	folder    string
}

func (p *process) load(ctx context.Context, folder string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.model.LoadWeights(context.WithoutCancel(ctx), folder, rollout.PolicyVersion(rand.Text())); err != nil {
		return err
	}
	p.folder = folder
	return nil
}

func (p *process) Generate(ctx context.Context, r serve.Request) (serve.Reply, error) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	c, err := p.model.Generate(ctx, policy.Prompt{Tokens: rollout.NewTokens(r.Prompt...)}, r.Sampling)
	if err != nil {
		return serve.Reply{}, err
	}
	p.sampleLog.add(r.Prompt, c, p.folder)
	reply := serve.Reply{Finish: c.Finish, Cached: c.CachedTokens}
	for i, id := range c.Tokens {
		reply.Tokens = append(reply.Tokens, serve.Token{ID: id, Logprob: c.Logprobs[i]})
	}
	return reply, nil
}

// replica is an address at which one process after the other serves.
type replica struct {
	*httptest.Server
	t         *testing.T
	first     string
	sampleLog *sampleLog
	process   atomic.Pointer[process]
	// unreachable is set while the network to the replica is down.
	unreachable  atomic.Bool
	pendingFault atomic.Pointer[pendingFault]
}

// pendingFault is a fault that waits for a number of requests.
type pendingFault struct {
	left  atomic.Int64
	fault func()
}

type processKey struct{}

func newReplica(t *testing.T, first string, l *sampleLog) *replica {
	r := &replica{t: t, first: first, sampleLog: l}
	r.Server = httptest.NewUnstartedServer(r)
	// A connection belongs to the process that accepted it.
	r.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, processKey{}, r.process.Load())
	}
	r.restart()
	r.Start()
	t.Cleanup(func() {
		r.CloseClientConnections()
		r.Close()
	})
	return r
}

// restart replaces the process at once by one with the first weights.
func (r *replica) restart() {
	model, err := tinylm.NewPolicy(tinylm.PolicyConfig{Model: r.first, Engine: tinylm.Options{Workers: 1}})
	if !assert.NoError(r.t, err) {
		return
	}
	r.t.Cleanup(func() { assert.NoError(r.t, model.Close()) })
	p := &process{sampleLog: r.sampleLog, model: model, folder: r.first}
	p.Handler, err = serve.New(serve.Config{
		Model: "truth", Window: window, Vocab: vocab, EOS: []rollout.TokenID{imEnd}, Score: model.Score, LoadWeights: p.load,
	}, p)
	if assert.NoError(r.t, err) && r.process.Swap(p) != nil {
		r.CloseClientConnections()
	}
}

// after lets a fault happen when n more requests have come, in place of the fault that waits.
func (r *replica) after(n int, fault func()) {
	next := &pendingFault{fault: fault}
	next.left.Store(int64(n))
	r.pendingFault.Store(next)
}

func (r *replica) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if pendingFault := r.pendingFault.Load(); pendingFault != nil && pendingFault.left.Add(-1) == 0 {
		pendingFault.fault()
	}
	p := req.Context().Value(processKey{}).(*process)
	if r.unreachable.Load() || p != r.process.Load() {
		panic(http.ErrAbortHandler)
	}
	p.ServeHTTP(w, req)
}
