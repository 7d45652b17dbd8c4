package weights

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/fault/notice"
	"focus/policy/internal/checkpoint"
	"focus/policy/internal/dialect"
)

const matrix = "model.layers.0.self_attn.o_proj.weight"

// write makes a checkpoint whose tensors have these types, and share the bytes of one float32.
func write(t *testing.T, config string, value float32, types map[string]string) string {
	tensors := object{}
	for name, dtype := range types {
		tensors[name] = object{"dtype": dtype, "shape": []int{1}, "data_offsets": []int{0, 4}}
	}
	header, err := json.Marshal(tensors)
	require.NoError(t, err)
	file := append(binary.LittleEndian.AppendUint64(nil, uint64(len(header))), header...)
	file = binary.LittleEndian.AppendUint32(file, math.Float32bits(value))
	folder := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "model.safetensors"), file, 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "config.json"), []byte(config), 0o644))
	return folder
}

func plain(t *testing.T, value float32) string {
	return write(t, "{}", value, map[string]string{matrix: "F32"})
}

// gpu is a vLLM, or an SGLang of some release, with one weight in bfloat16.
type gpu struct {
	sglang, root, quantisation string
	// split is its tensor parallelism, or 0. With stuckRank, a second data-parallel rank keeps the weight 1.
	split                                                   int
	ignores, stuckRank, noChecksums, noMetrics, noSleepMode bool
	refusal                                                 string

	weight, logprob                   float32
	label                             string
	paused, weightsSleep, cacheSleeps bool
	// misuse lists the requests that a real server would not have survived.
	misuse         []string
	pauses, hashes int
	loadedLean     bool
}

func (g *gpu) RoundTrip(r *http.Request) (*http.Response, error) {
	var text []byte
	if r.Body != nil {
		text, _ = io.ReadAll(r.Body) // it is in memory
	}
	body := gjson.ParseBytes(text)
	w := httptest.NewRecorder()
	answer := g.state()
	fatal := false
	switch r.URL.Path {
	case "/metrics":
		if !g.noMetrics {
			fmt.Fprintf(w.Body, "vllm:engine_sleep_state{engine=\"0\",sleep_state=\"awake\"} %d\n", map[bool]int{false: 1}[g.cacheSleeps])
		}
	case "/pause", "/pause_generation":
		g.paused = true
		g.pauses++
	case "/resume", "/continue_generation":
		g.paused = false
		fatal = g.cacheSleeps
	case "/wake_up", "/resume_memory_occupation":
		g.weightsSleep = false
		g.cacheSleeps = g.cacheSleeps && cmp.Or(r.URL.Query().Get("tags"), body.Get("tags.0").Str) == "weights"
		g.paused = g.paused && (g.cacheSleeps || g.sglang != "")
		fatal = g.sglang == "0.5.9"
	case "/v1/completions":
		fatal = g.cacheSleeps
	case "/generate":
		if g.paused {
			<-r.Context().Done()
			return nil, r.Context().Err()
		}
		fatal = g.cacheSleeps
		answer = []object{{"meta_info": object{"output_token_logprobs": [][]float32{{g.logprob, 1}}}}}
	case "/update_weight_version":
		g.label = body.Get("new_version").Str
	case "/weight_checker", "/weights_checker":
		fatal = g.weightsSleep
		answer = g.checksums()
	case "/collective_rpc", "/update_weights_from_disk":
		fatal = g.weightsSleep || !g.paused
		g.load(w, body.Get("[kwargs.weights_path,model_path].0").Str)
		g.label = cmp.Or(body.Get("weight_version").Str, g.label)
	}
	if fatal {
		g.misuse = append(g.misuse, r.URL.Path)
	}
	err := json.NewEncoder(w).Encode(answer)
	return w.Result(), err
}

// state answers all routes that only read.
func (g *gpu) state() any {
	owner := "vllm"
	if g.sglang != "" {
		owner = "sglang"
	}
	return object{
		"data": []object{{"id": "m", "owned_by": owner, "root": g.root}, {"id": "lora", "parent": "m"}}, "model_path": g.root,
		"weight_version": g.label, "is_paused": g.paused, "is_sleeping": g.paused || g.cacheSleeps, "version": g.sglang, "enable_memory_saver": true,
		"quantization": g.quantisation, "vllm_config": object{"model_config": object{"quantization": g.quantisation, "enable_sleep_mode": !g.noSleepMode}},
		"choices": []object{{"token_ids": []int{1}, "logprobs": object{"token_logprobs": []float32{g.logprob}}}},
	}
}

func (g *gpu) load(w http.ResponseWriter, folder string) {
	g.loadedLean = g.cacheSleeps
	file, err := os.ReadFile(filepath.Join(folder, "model.safetensors"))
	if err != nil || g.refusal != "" {
		http.Error(w, g.refusal, http.StatusInternalServerError)
	} else if !g.ignores {
		g.weight = math.Float32frombits(binary.LittleEndian.Uint32(file[len(file)-4:]))
	}
}

func (g *gpu) checksums() object {
	g.hashes++
	if g.noChecksums {
		return object{}
	}
	sum := func(weight float32) string {
		stored := binary.LittleEndian.AppendUint16(make([]byte, 4*g.split+len(g.quantisation)), uint16(math.Float32bits(weight)>>16))
		return fmt.Sprintf("%x", sha256.Sum256(stored))
	}
	flat := object{"dp0:tp0:experts.w2_weight": fmt.Sprint(g.hashes), "dp0:tp0:packed.weight": fmt.Sprintf("%x", sha256.Sum256(nil))}
	var ranks []object
	for tp := range max(1, g.split) {
		flat[fmt.Sprintf("dp0:tp%d:%s", tp, matrix)] = sum(g.weight)
		if g.stuckRank {
			flat[fmt.Sprintf("dp1:tp%d:%s", tp, matrix)] = sum(1)
		}
		ranks = append(ranks, object{"checksums": object{matrix: sum(g.weight)}, "parallelism_info": []object{{"tp_rank": tp}}})
	}
	return object{"checksums": flat, "ranks": ranks}
}

// updateOf gives the servers the weight 1, and fails the test if one of them is misused.
func updateOf(t *testing.T, servers ...*gpu) Update {
	u := Update{Version: "v2", Text: []int32{1}, History: &History{}, Warnings: &notice.Channel{}}
	for i, g := range servers {
		g.weight = 1
		conn, err := dialect.NewConn(fmt.Sprint("http://127.0.0.1:", i+1), g)
		require.NoError(t, err)
		u.Servers = append(u.Servers, conn)
		t.Cleanup(func() { require.Empty(t, g.misuse) })
	}
	return u
}

func run(t *testing.T, u Update, folder string) (err error) {
	u.Checkpoint, err = checkpoint.Open(folder)
	require.NoError(t, err)
	return u.Run(t.Context())
}

// requireOutcome takes a part of the error and of the only warning. An empty text stands for none.
func requireOutcome(t *testing.T, u Update, err error, fails, warns string) {
	t.Helper()
	if fails == "" {
		require.NoError(t, err)
	} else {
		require.ErrorContains(t, err, fails)
	}
	if warns == "" {
		require.Empty(t, u.Warnings.Texts())
		return
	}
	require.Len(t, u.Warnings.Texts(), 1)
	require.Contains(t, u.Warnings.Texts()[0], warns)
}
