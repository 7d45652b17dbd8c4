package server

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/fake"
	"focus/policy/scripted"
)

// gpuRank is one engine of a parallel server.
type gpuRank struct {
	*fake.Server
	label string
	// weights is a number that it subtracts from each logprob. A load adds 1, unless it is stuck.
	weights float64
	stuck   bool
}

// parallel is a vLLM or an SGLang with data-parallel ranks at the address a. Requests that name no rank
// take turns. Its lock guards all fields.
type parallel struct {
	t      *testing.T
	config fake.Config

	mu    sync.Mutex
	ranks []*gpuRank
	// firstEngine is the number of its first engine in the metrics, as with --data-parallel-hybrid-lb.
	firstEngine int
	// router makes it list workers. proxy makes it refuse each rank but the first. consensus makes it
	// fail if the ranks have different labels, where it would otherwise name that of the first.
	router, proxy, consensus bool
	paused                   bool
	turn, connections        int
	// loads counts the updates, and named the requests that name a rank.
	loads, named int
	// sampled has the weights that sampled the last reply to a prompt, by its second id.
	sampled map[int64]float64
}

// rankCache is the size of each rank's cache.
const rankCache = 16_000

func inParallel(t *testing.T, cfg fake.Config, ranks int, test func(*testing.T, *parallel)) {
	synctest.Test(t, func(t *testing.T) {
		cfg.EOS = scripted.IMEnd
		cfg.Cache = rankCache
		s := &parallel{t: t, config: cfg, sampled: map[int64]float64{}}
		for range ranks {
			engine, err := fake.New(cfg)
			require.NoError(t, err)
			s.ranks = append(s.ranks, &gpuRank{Server: engine, label: "default"})
		}
		test(t, s)
	})
}

func (s *parallel) with(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *parallel) open(change ...func(*Config)) (*Policy, error) {
	cfg := Defaults()
	cfg.URL = "http://a"
	for _, f := range change {
		f(&cfg)
	}
	p, err := newOver(s, cfg, scripted.NewChat())
	require.NoError(s.t, err)
	s.t.Cleanup(func() { require.NoError(s.t, p.Close()) })
	return p, p.Probe(s.t.Context())
}

func (s *parallel) policy(change ...func(*Config)) *Policy {
	p, err := s.open(change...)
	require.NoError(s.t, err)
	return p
}

func (s *parallel) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body) // it is in memory
	}
	time.Sleep(time.Millisecond)
	w := httptest.NewRecorder()
	var to gpuRank
	var answer string
	s.with(func() { to, answer = s.route(w, r, gjson.ParseBytes(body)) })
	if answer == "" {
		inner := httptest.NewRecorder()
		to.ServeHTTP(inner, httptest.NewRequestWithContext(r.Context(), r.Method, r.URL.Path, bytes.NewReader(body)))
		w.WriteHeader(inner.Code)
		answer = logprobInJSON.ReplaceAllStringFunc(inner.Body.String(), func(text string) string {
			return fmt.Sprint(gjson.Parse(text).Num - to.weights)
		})
	}
	_, _ = w.WriteString(answer) // it is in memory
	return w.Result(), nil
}

// route returns an answer, or the rank that must give it.
func (s *parallel) route(w http.ResponseWriter, r *http.Request, body gjson.Result) (gpuRank, string) {
	switch path := r.URL.Path; {
	case path == "/v1/completions", strings.HasSuffix(path, "/generate"):
		return s.sample(w, r, body)
	case strings.Contains(path, "abort"):
		// Each rank stands for one API process. A connection that is kept always leads to the first.
		if r.Close {
			s.connections++
			return *s.ranks[s.connections%len(s.ranks)], ""
		}
		return *s.ranks[0], ""
	}
	return *s.ranks[0], s.answer(w, r.URL.Path, body)
}

func (s *parallel) sample(w http.ResponseWriter, r *http.Request, body gjson.Result) (gpuRank, string) {
	name := r.Header.Get("X-data-parallel-rank")
	if s.config.SGLang {
		name = body.Get("routed_dp_rank").Raw
	}
	index, err := strconv.Atoi(name)
	if err != nil {
		s.turn++
		index = s.turn % len(s.ranks)
	} else {
		s.named++
	}
	if index >= len(s.ranks) || s.proxy && err == nil && index > 0 {
		w.WriteHeader(http.StatusBadRequest)
		return gpuRank{}, fmt.Sprintf(`{"error":{"message":"data_parallel_rank %d is out of range [0, 1)."}}`, index)
	}
	k := s.ranks[index]
	if s.config.Generate != "" {
		k.SetWeights(k.label)
	}
	ids := body.Get("[prompt,token_ids,input_ids].0").Array()
	if ids[0].IsArray() {
		// This is the check of an update.
		one := fmt.Sprintf(`{"token_ids":[7],"logprobs":{"token_logprobs":[%v]},"meta_info":{"output_token_logprobs":[[%[1]v,7]]}}`, -1-k.weights)
		list := "[" + strings.Join(slices.Repeat([]string{one}, len(ids)), ",") + "]"
		if s.config.SGLang {
			return gpuRank{}, list
		}
		return gpuRank{}, `{"choices":` + list + "}"
	}
	if len(ids) == 2 {
		s.sampled[ids[1].Int()] = k.weights
	}
	return *k, ""
}

// answer returns "" for the routes of the fake server.
func (s *parallel) answer(w http.ResponseWriter, path string, body gjson.Result) string {
	switch path {
	case "/workers":
		if s.router {
			return `{"workers":[]}`
		}
	case "/metrics":
		return s.metrics()
	case "/server_info":
		return fmt.Sprintf(`{"dp_size":1,"attn_dp_size":%d,"max_total_num_tokens":%d}`, len(s.ranks), rankCache)
	case "/weight_info", "/model_info":
		if s.consensus && slices.ContainsFunc(s.ranks, func(k *gpuRank) bool { return k.label != s.ranks[0].label }) {
			w.WriteHeader(http.StatusInternalServerError)
			return "Internal Server Error"
		}
		return fmt.Sprintf(`{"weight_version":%q}`, s.ranks[0].label)
	case "/is_paused":
		return fmt.Sprintf(`{"is_paused":%t}`, s.paused)
	case "/pause", "/pause_generation", "/resume", "/continue_generation":
		s.paused = strings.HasPrefix(path, "/pause")
		return "{}"
	case "/collective_rpc", "/update_weights_from_disk":
		s.loads++
		for _, k := range s.ranks {
			if !k.stuck {
				k.weights++
			}
		}
		s.relabel(body.Get("weight_version"))
		return "{}"
	case "/update_weight_version":
		s.relabel(body.Get("new_version"))
		return "{}"
	}
	return ""
}

func (s *parallel) relabel(label gjson.Result) {
	for _, k := range s.ranks {
		if label.Exists() {
			k.label = label.Str
		}
	}
}

func (s *parallel) metrics() (text string) {
	for i, k := range s.ranks {
		w := httptest.NewRecorder()
		k.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		text += strings.ReplaceAll(w.Body.String(), `engine="0"`, fmt.Sprintf(`engine="%d"`, s.firstEngine+i))
	}
	return text
}
