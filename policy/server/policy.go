package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"math"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"focus/internal/ctxsync"
	"focus/internal/direct"
	"focus/internal/notice"
	"focus/policy"
	"focus/policy/internal/pool"
	update "focus/policy/internal/weights"
	"focus/policy/render"
	"focus/rollout"
)

// Policy samples from the replicas of one model. It is safe for concurrent use.
type Policy struct {
	*render.Chat
	cfg   Config
	key   string
	rt    http.RoundTripper
	pool  *pool.Pool[*rank]
	nonce string
	// vocabulary is the number of ids of the model; 0 if it is not known.
	vocabulary rollout.TokenID
	// idCount returns the result of countIDs.
	idCount func() int
	// experts is the shape of a row of routed experts; nil if it is not known.
	experts []int
	// maxOpen limits the open requests on all servers together. allowedOpen is less if other policies share them.
	maxOpen     int
	allowedOpen atomic.Int64

	working  atomic.Int32 // counts the replicas that get work
	attempts atomic.Int64 // for request ids
	slowest  atomic.Int64 // the longest time that a good reply took
	stats    counters
	aborting chan struct{}
	aborts   atomic.Int32 // counts the abort requests that wait or run
	sending  ctxsync.Gate // shut during a pause
	checking ctxsync.Gate // the same for health checks and probes
	checks   sync.Map     // the cancel function of each running check
	pausing  atomic.Int32 // counts the pauses that wait for running requests

	server  atomic.Pointer[Capabilities] // what all replicas must match
	weights atomic.Pointer[weights]      // written under mu
	adapter atomic.Pointer[string]       // see namedAdapter
	inParts atomic.Bool                  // long replies are sampled in parts
	// continues says that parts are possible, also where the pool has no use for them.
	continues atomic.Bool
	watching  atomic.Bool // true after the probe

	refusesStops atomic.Bool // a server has no tokenizer, or has refused a request for its stop strings

	teaching teaching
	pictures pictures

	life       context.Context // ends at Close
	end        context.CancelFunc
	background sync.WaitGroup
	updating   sync.Mutex // held during an update of the weights
	updates    update.History

	mu       sync.Mutex
	replicas []*replica
	labels   map[string]bool // the servers' names of all weights that were the newest
	// ofStart has the warnings that [Policy.Abilities] lists, and warnings takes those that come during a job.
	ofStart  notice.Channel
	warnings *notice.Channel
	atPause  map[*replica]observedState // the states at the start of a pause of the trainer; nil outside of one
	// firstReference and modelPath describe the weights that the probe has found.
	firstReference *reference
	modelPath      string
}

// New is [Open] with a Chat that is already loaded; cfg.Tokenizer is only its name.
func New(cfg Config, chat *render.Chat) (*Policy, error) { return newOver(nil, cfg, chat) }

// newOver is New with a transport; nil is the network.
func newOver(rt http.RoundTripper, cfg Config, chat *render.Chat) (*Policy, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	p := &Policy{
		warnings: notice.To(cfg.Notice),
		Chat:     chat, cfg: cfg, key: os.Getenv(cfg.APIKeyEnv), rt: rt, nonce: strings.ToLower(rand.Text()[:8]),
		aborting: make(chan struct{}, maxAborts), labels: map[string]bool{}, sending: ctxsync.NewGate(), checking: ctxsync.NewGate(),
	}
	if cfg.APIKeyEnv != "" && p.key == "" {
		return nil, fmt.Errorf("api_key_env: the environment variable %s is not set", cfg.APIKeyEnv)
	}
	addresses, err := cfg.addresses()
	if err != nil {
		return nil, err
	}
	if chat != nil {
		p.findPictureMark()
	}
	p.idCount = sync.OnceValue(p.countIDs)
	p.connect(openFiles())
	p.life, p.end = context.WithCancel(context.Background())
	p.server.Store(&Capabilities{Model: cfg.Model, Window: cfg.Window, Echo: true})
	p.weights.Store(&weights{name: cfg.Version})
	if err := p.SetURLs(addresses); err != nil {
		return nil, fmt.Errorf("urls_file: %w", err) // Validate has seen all other addresses
	}
	return p, nil
}

// connect makes the pool and the transport. Open requests get at most half of the files that the
// process may open, and idle connections to other replicas a quarter.
func (p *Policy) connect(files int) {
	maxOpen := min(cmp.Or(p.cfg.Connections, files), files/2)
	if maxOpen < p.cfg.Connections && p.cfg.Connections > limitWithoutLoad {
		p.ofStart.WarnEach(notice.ServerSetup, fmt.Sprintf("policy.connections is %d, but this process may open only %d files, so it uses %d; raise ulimit -n", p.cfg.Connections, files, maxOpen))
	}
	p.pool = pool.New[*rank](maxOpen, time.Now)
	p.pool.FixCacheSize(int(p.cfg.CacheTokens))
	p.maxOpen = maxOpen
	p.allowedOpen.Store(int64(maxOpen))
	if p.rt != nil {
		return
	}
	t := &direct.Transport{MaxIdle: maxOpen}
	if p.cfg.URL == "" {
		t.MaxIdle = files / 4
	}
	p.rt = t
}

// share implements [policy.Abilities.Share].
func (p *Policy) share(part float64, byURL map[string]float64) {
	byURL = maps.Clone(byURL)
	requests := max(1, int(part*float64(cmp.Or(p.cfg.Connections, math.MaxInt32))))
	p.allowedOpen.Store(int64(min(p.maxOpen, requests)))
	p.pool.Share(requests, func(k *rank) float64 {
		if own, ok := byURL[k.replica.conn.Name]; ok {
			return own
		}
		return part
	})
}

// spawn runs f in the background, unless Close was called. The caller holds p.mu.
func (p *Policy) spawn(f func()) {
	if p.life.Err() == nil {
		p.background.Go(f)
	}
}

// Close stops watching the servers, waits for running abort requests and closes idle connections.
// The caller must cancel running Generate calls.
func (p *Policy) Close() error {
	p.mu.Lock()
	p.end()
	p.mu.Unlock()
	p.background.Wait()
	if t, ok := p.rt.(interface{ CloseIdleConnections() }); ok {
		t.CloseIdleConnections()
	}
	return nil
}

// Abilities says what the probe has found so far.
func (p *Policy) Abilities() policy.Abilities {
	s := p.server.Load()
	a := p.Chat.Abilities()
	a.ExactTokens = true
	a.Window = s.Window
	a.Probe = p.Probe
	a.Close = p.Close
	a.SetVersion = p.SetVersion
	a.SetAdapter = p.setAdapter
	a.LoadWeights = p.LoadWeights
	a.CheckUpdate = p.checkUpdate
	a.UpdateMetrics = p.updates.Metrics
	a.Pause = p.pauseForTrainer
	a.Servers = p.Servers
	a.Samplers = p.samplers
	a.Train = p.train
	a.Lineage = p.lineage
	a.Inherit = p.inherit
	a.Share = p.share
	a.CheckArrays = p.checkArrays
	a.CheckPictures = p.checkPictures
	a.PictureIDs = slices.Clone(p.pictures.reserved)
	a.Bind = p.bind
	a.FixWeights = p.fixWeights
	if s.Score {
		a.Score, a.ScoreTop = p.Score, p.scoreTop
	}
	d := &a.Description
	d.Kind = "server"
	d.Model = s.Model
	d.Window = s.Window
	d.Capabilities = s.description()
	d.Weights = s.Loaded
	d.LogprobMode = string(p.cfg.LogprobMode)
	if p.watching.Load() {
		d.LogprobMode = string(p.mode())
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.modelPath != "" {
		d.Capabilities["model_path"] = p.modelPath
	}
	ofStart := p.ofStart.All()
	a.Notices = slices.Concat(a.Notices, ofStart)
	a.Warnings = slices.Concat(a.Warnings, notice.Texts(ofStart))
	return a
}
