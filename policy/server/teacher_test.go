package server

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/fake"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/policy/scripted"
	"focus/rollout"
)

// teacherServer is a vLLM or an SGLang whose weights are a number, which it subtracts from each logprob.
type teacherServer struct {
	folder string
	starts int
	// shift stands for the weights, and noise is the largest error of a logprob. outliers is the number of
	// replies that are far off.
	shift, noise float64
	outliers     int
	// silent is all, or model if only the requests that run the model get no answer.
	silent string
	// delay is the time of a request that runs the model.
	delay time.Duration
}

// school is a network of such servers. Its lock guards them.
type school struct {
	engine *fake.Server
	sglang bool

	mu      sync.Mutex
	servers map[string]*teacherServer
	random  *rand.Rand
}

var logprobInJSON = regexp.MustCompile(`-\d+\.\d+(e-\d+)?`)

func (s *school) RoundTrip(r *http.Request) (*http.Response, error) {
	s.mu.Lock()
	m := *s.servers[r.Host]
	s.mu.Unlock()
	runsModel := r.URL.Path == "/generate" || r.URL.Path == "/v1/completions"
	if m.silent == "all" || m.silent == "model" && runsModel {
		m.delay = 1000 * time.Hour
	} else if !runsModel {
		m.delay = 0
	}
	if err := sleep(r.Context(), m.delay); err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	_, _ = w.WriteString(s.answer(w, r, runsModel)) // it is in memory
	return w.Result(), nil
}

func (s *school) answer(w http.ResponseWriter, r *http.Request, runsModel bool) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.servers[r.Host]
	switch {
	case r.URL.Path == "/v1/models" && !s.sglang:
		return fmt.Sprintf(`{"data":[{"id":"fake","root":%q,"max_model_len":4096}]}`, m.folder)
	case r.URL.Path == "/model_info":
		return fmt.Sprintf(`{"model_path":%q}`, m.folder)
	case r.URL.Path == "/metrics":
		return fmt.Sprintf("process_start_time_seconds %d\n", m.starts)
	}
	var body io.Reader
	if r.Body != nil {
		body = r.Body
	}
	inner := httptest.NewRecorder()
	s.engine.ServeHTTP(inner, httptest.NewRequestWithContext(r.Context(), r.Method, r.URL.Path, body))
	w.WriteHeader(inner.Code)
	if !runsModel {
		return inner.Body.String()
	}
	shift := m.shift
	if m.outliers > 0 && inner.Body.Len() > 5000 { // that of the fixed text
		m.outliers--
		shift++
	}
	return logprobInJSON.ReplaceAllStringFunc(inner.Body.String(), func(text string) string {
		lp, _ := strconv.ParseFloat(text, 64) // it has matched
		return fmt.Sprintf("%.6f", lp-shift-m.noise*s.random.Float64())
	})
}

func (s *school) change(host string, f func(*teacherServer)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(s.servers[host])
}

// score returns the logprob of one id. Each call begins a new conversation.
func (s *school) score(ctx context.Context, p *Policy) (float32, error) {
	p.Abilities().Backend.FixWeights()
	ctx = blame.WithOutageWait(ctx, &blame.OutageWait{Limit: time.Minute})
	got, err := p.generator.scoreTop(ctx, rollout.NewTokens(1), []rollout.TokenID{3}, 0)
	if err != nil {
		return 0, err
	}
	return got.Logprobs[0], nil
}

func TestATeacherThatChanges(t *testing.T) {
	for _, c := range []struct {
		name, hosts string
		// change is made to the server a, while it has requests.
		change func(*teacherServer)
		// within is how far a score may be from that of the first weights.
		within       float64
		warning, err string
	}{
		{name: "nothing", hosts: "a", change: func(*teacherServer) {}},
		{name: "a restart", hosts: "a", change: func(m *teacherServer) { m.starts++ }},
		{name: "noise", hosts: "a", change: func(m *teacherServer) { m.noise = 0.1 }, within: 0.1},
		{name: "one outlier", hosts: "a", change: func(m *teacherServer) { m.outliers = 1 }, warning: "has once looked"},
		{name: "other logprobs", hosts: "a", change: func(m *teacherServer) { m.shift = 0.11 }, warning: "another model", err: "differ by 0.11"},
		{name: "another folder with close logprobs", hosts: "a", change: func(m *teacherServer) { m.folder = "second"; m.shift = 0.01 },
			warning: "another model", err: "loaded second instead of first"},
		{name: "one replica of two", hosts: "a b", change: func(m *teacherServer) { m.shift = 1 }, warning: "http://a has got another model"},
		{name: "a restart with close logprobs", hosts: "a", change: func(m *teacherServer) { m.starts++; m.shift = 0.01 }, within: 0.01, warning: "started during the job"},
		{name: "close logprobs that stay", hosts: "a", change: func(m *teacherServer) { m.shift = 0.05 }, within: 0.05, warning: "keeps giving"},
		{name: "a model that hangs", hosts: "a", change: func(m *teacherServer) { m.silent = "model" }, warning: "does not answer", err: "run.outage_wait"},
		{name: "a server that hangs", hosts: "a", change: func(m *teacherServer) { m.silent = "all" }, warning: "down for a minute", err: "run.outage_wait"},
		{name: "one replica of two hangs", hosts: "a b", change: func(m *teacherServer) { m.silent = "model" }, warning: "http://a takes requests"},
		{name: "a slow model", hosts: "a", change: func(m *teacherServer) { m.delay = 35 * time.Second }},
	} {
		for _, engine := range []string{"vLLM", "SGLang"} {
			t.Run(c.name+" on "+engine, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s, p := openSchool(t, c.hosts, fake.Config{EOS: scripted.IMEnd, SGLang: engine == "SGLang"})
					want, err := s.score(t.Context(), p)
					require.NoError(t, err)
					began := time.Now()
					time.AfterFunc(time.Second/2, func() { s.change("a", c.change) })
					scores := make([]float32, 8)
					errs := make([]error, len(scores))
					var group sync.WaitGroup
					for i := range scores {
						group.Go(func() {
							time.Sleep(time.Duration(i/2) * 700 * time.Millisecond)
							scores[i], errs[i] = s.score(t.Context(), p)
						})
					}
					group.Wait()
					for i, err := range errs {
						if c.err != "" {
							require.ErrorContains(t, err, c.err)
							continue
						}
						require.NoError(t, err)
						require.InDelta(t, want, scores[i], c.within+1e-5)
					}
					require.Less(t, time.Since(began), 3*time.Minute)
					require.NoError(t, p.Close())
					warnings := strings.Join(p.teacher.warnings.Texts(), "\n")
					require.Contains(t, warnings, c.warning)
					require.Equal(t, c.warning == "", warnings == "", warnings)
				})
			})
		}
	}
}

func openSchool(t *testing.T, hosts string, c fake.Config) (*school, *Policy) {
	engine, err := fake.New(c)
	require.NoError(t, err)
	s := &school{engine: engine, sglang: c.SGLang, servers: map[string]*teacherServer{}, random: rand.New(rand.NewPCG(1, 2))}
	cfg := Defaults()
	for host := range strings.FieldsSeq(hosts) {
		s.servers[host] = &teacherServer{folder: "first", delay: time.Second}
		cfg.URLs = append(cfg.URLs, "http://"+host)
	}
	p, err := newOver(s, cfg, scripted.NewChat())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.Close()) })
	require.NoError(t, p.Probe(t.Context()))
	return s, p
}

func TestTeacherBansAReplicaWithAnotherFolder(t *testing.T) {
	onFarm(t, func(t *testing.T, machines *farm, f *fleet) {
		ob := observerOf(t, f)
		tr := &teacher{fleet: f, sender: ob.sender, observer: ob, warnings: new(notice.Channel)}
		tr.fixWeights()
		tr.rememberWeights(f.served.common.Load(), f.all())

		machines.with("b", func(m *machine) { m.root = "second" })
		require.NoError(t, tr.verifyWeights(t.Context(), f.all()[0].ranks[0]))
		require.ErrorIs(t, tr.verifyWeights(t.Context(), f.all()[1].ranks[0]), errReroute)
		require.Equal(t, "up down", statesOf(f))
		require.Contains(t, tr.warnings.Texts()[0], "it has loaded second instead of first")
	})
}
