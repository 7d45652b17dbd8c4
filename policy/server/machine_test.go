package server

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/fake"
	"focus/policy/scripted"
	"focus/rollout"
)

// build says what a server offers.
type build struct{ labels, spans, metrics bool }

// machine is a vLLM that knows which weights it really has. Its fields are guarded by its farm.
type machine struct {
	build
	engine               *fake.Server
	weights, label, root string
	starts               int
	paused, cut          bool
	// adapter is the name of its LoRA adapter and of that adapter's weights, or "".
	adapter string
	// adapterWeights names the adapter's weights instead, if it was loaded from a folder.
	adapterWeights string
}

func (m *machine) restart() {
	m.weights = "first"
	m.label = "default"
	m.adapter, m.adapterWeights = "", ""
	m.paused = false
	m.starts++
}

// farm is a network of machines. Each request is one step, so a fault can come between any two.
type farm struct {
	t        *testing.T
	mu       sync.Mutex
	machines map[string]*machine
	// sampled has the weights that sampled the last reply to a prompt, by its second id.
	sampled map[int64]string
	// before is called with each request, under the lock.
	before func(m *machine, path string)
	// model is the model that its policies name, or "".
	model string
	// illnesses has the illness of each machine that has had one, by its host.
	illnesses sync.Map
	notes     strings.Builder
}

func newFarm(t *testing.T, b build, hosts string) *farm {
	f := &farm{t: t, machines: map[string]*machine{}, sampled: map[int64]string{}}
	for host := range strings.FieldsSeq(hosts) {
		engine, err := fake.New(fake.Config{EOS: scripted.IMEnd, Generate: map[bool]string{true: "ids"}[b.spans]})
		require.NoError(t, err)
		f.machines[host] = &machine{build: b, engine: engine, root: "first"}
		f.machines[host].restart()
	}
	return f
}

func (f *farm) with(hosts string, change func(*machine)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for host := range strings.FieldsSeq(hosts) {
		change(f.machines[host])
	}
}

func (f *farm) Write(b []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.notes.Write(b)
}

func (f *farm) policy(hosts string) *Policy {
	cfg := Defaults()
	cfg.Model = f.model
	cfg.TrustWeights, cfg.Notice = true, f
	for host := range strings.FieldsSeq(hosts) {
		cfg.URLs = append(cfg.URLs, "http://"+host)
	}
	p, err := newOver(f, cfg, scripted.NewChat())
	require.NoError(f.t, err)
	f.t.Cleanup(func() { require.NoError(f.t, p.Close()) })
	require.NoError(f.t, p.Probe(f.t.Context()))
	require.Equal(f.t, f.machines["a"].spans, p.Capabilities().Spans)
	return p
}

func (f *farm) trained(hosts string, version rollout.PolicyVersion) *Policy {
	p := f.policy(hosts)
	require.NoError(f.t, p.train(f.t.Context(), version))
	return p
}

func (f *farm) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body) // it is in memory
	}
	if ill, ok := f.illnesses.Load(r.Host); ok {
		return ill.(*illness).serve(r, func() (*http.Response, error) { return f.serve(r, body) })
	}
	return f.serve(r, body)
}

func (f *farm) serve(r *http.Request, body []byte) (*http.Response, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	m := f.machines[strings.TrimSuffix(r.Host, ".alias")]
	if f.before != nil {
		f.before(m, r.URL.Path)
	}
	if m.cut {
		return nil, refusedDial()
	}
	w := httptest.NewRecorder()
	if answer := m.answer(r.URL.Path, gjson.ParseBytes(body)); answer != "" {
		_, _ = w.WriteString(answer) // it is in memory
		return w.Result(), nil
	}
	if m.spans {
		m.engine.SetWeights(m.label)
	}
	weights := m.weights
	if m.adapter != "" && gjson.GetBytes(body, "model").Str == m.adapter {
		weights = cmp.Or(m.adapterWeights, m.adapter)
		body = []byte(strings.Replace(string(body), `"model":"`+m.adapter, `"model":"fake`, 1))
	}
	m.engine.ServeHTTP(w, httptest.NewRequestWithContext(r.Context(), r.Method, r.URL.Path, strings.NewReader(string(body))))
	if ids := gjson.GetBytes(body, "[prompt,token_ids].0").Array(); len(ids) == 2 {
		f.sampled[ids[1].Int()] = weights
	}
	return w.Result(), nil
}

// answer returns "" for the routes of the fake server.
func (m *machine) answer(path string, body gjson.Result) string {
	switch {
	case path == "/v1/models" && m.adapter != "":
		return fmt.Sprintf(`{"data":[{"id":"fake","max_model_len":4096},{"id":%q,"parent":"fake"}]}`, m.adapter)
	case path == "/v1/models":
		return fmt.Sprintf(`{"data":[{"id":"fake","owned_by":"vllm","root":%q,"max_model_len":4096}]}`, m.root)
	case path == "/metrics" && m.metrics:
		return fmt.Sprintf("process_start_time_seconds %d\n", m.starts)
	case !m.labels:
	case path == "/weight_info":
		text, _ := json.Marshal(map[string]string{"weight_version": m.label}) // it has only texts
		return string(text)
	case path == "/is_paused":
		return fmt.Sprintf(`{"is_paused":%t}`, m.paused)
	case path == "/update_weight_version":
		m.label = body.Get("new_version").Str
		return "{}"
	case path == "/pause", path == "/resume":
		m.paused = path == "/pause"
		return "{}"
	case path == "/v1/load_lora_adapter":
		m.adapter = body.Get("lora_name").Str
		m.adapterWeights = filepath.Base(body.Get("lora_path").Str)
		return "{}"
	case path == "/collective_rpc":
		folder, _, _ := strings.Cut(body.Get("kwargs.weights_path").Str, "/with-head")
		m.weights = filepath.Base(folder)
		return "{}"
	}
	return ""
}
