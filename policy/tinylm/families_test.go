package tinylm

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/weightstest"
	"focus/policy"
	"focus/rollout"
)

// inMemory returns a checkpoint of testdata, with changes to its config.json. A value of nil removes its key.
func inMemory(t *testing.T, name string, changes map[string]any) fstest.MapFS {
	dir := fstest.MapFS{}
	entries, err := os.ReadDir("testdata/" + name)
	require.NoError(t, err)
	for _, e := range entries {
		data, err := os.ReadFile("testdata/" + name + "/" + e.Name())
		require.NoError(t, err)
		dir[e.Name()] = &fstest.MapFile{Data: data}
	}
	var config map[string]any
	require.NoError(t, json.Unmarshal(dir["config.json"].Data, &config))
	for key, value := range changes {
		config[key] = value
		if value == nil {
			delete(config, key)
		}
	}
	dir["config.json"].Data, err = json.Marshal(config)
	require.NoError(t, err)
	return dir
}

func loadWith(t *testing.T, arithmetic form, dir fs.FS) *Model {
	c, err := readConfig(dir)
	require.NoError(t, err)
	m := &Model{Config: c, arithmetic: arithmetic}
	require.NoError(t, m.readWeights(dir, nil))
	return m
}

// examples/tinylm/families.py has made the last three. llama3 is in several files.
func TestEachFamilyAgreesWithTransformers(t *testing.T) {
	for _, name := range []string{"llama", "llama3", "granite3", "granite4"} {
		t.Run(name, func(t *testing.T) {
			for _, arithmetic := range []form{0, fused} {
				checkGolden(t, loadWith(t, arithmetic, inMemory(t, name, nil)), "logits-"+name+".json.gz")
			}
		})
	}
}

func TestTheKeysOfPublishedCheckpoints(t *testing.T) {
	scaling := map[string]any{"rope_type": "llama3", "factor": 8, "low_freq_factor": 0.8, "high_freq_factor": 4, "original_max_position_embeddings": 64}
	for name, older := range map[string]map[string]any{
		"llama3":   {"rope_parameters": nil, "rope_theta": 100, "rope_scaling": scaling},
		"granite4": {"layer_types": []string{"attention", "attention"}},
	} {
		checkGolden(t, loadWith(t, 0, inMemory(t, name, older)), "logits-"+name+".json.gz")
	}
}

func TestHybridGraniteIsRefused(t *testing.T) {
	for key, values := range map[string][]any{
		"num_local_experts":       {8, nil},
		"position_embedding_type": {"nope", nil},
		"layer_types":             {[]string{"attention", "mamba"}, nil},
		"attention_multiplier":    {0},
		"logits_scaling":          {0, "4"},
	} {
		for _, value := range values {
			require.ErrorContains(t, Check(inMemory(t, "granite4", map[string]any{key: value})), key, "%v", value)
		}
	}
}

func TestAModelMustFitIntoMemory(t *testing.T) {
	dir := inMemory(t, "granite4", nil)
	stored := int64(len(dir["model.safetensors"].Data))
	delete(dir, "model.safetensors")
	require.NoError(t, check(dir, stored*3/2))
	require.ErrorContains(t, check(dir, stored*9/8), "of memory")
	for _, wide := range []map[string]any{{"dtype": "float16"}, {"dtype": nil, "torch_dtype": "float32"}} {
		require.NoError(t, check(inMemory(t, "granite4", wide), stored*3))
		require.ErrorContains(t, check(inMemory(t, "granite4", wide), stored*2), "of memory")
	}
}

func TestEachFileOfACheckpointCounts(t *testing.T) {
	whole := inMemory(t, "llama3", nil)
	got, want := sha256.New(), sha256.New()
	_, err := loader{}.load(whole, got)
	require.NoError(t, err)
	shards, err := fs.Glob(whole, "*.safetensors")
	require.NoError(t, err)
	require.Greater(t, len(shards), 1)
	for i, name := range shards {
		dir := inMemory(t, "llama3", nil)
		data := dir[name].Data
		want.Write(data)

		dir[name].Data = data[:len(data)-1]
		_, err = loadFS(dir)
		require.ErrorContains(t, err, name)

		dir[name] = dir[shards[(i+1)%len(shards)]]
		_, err = loadFS(dir)
		require.ErrorContains(t, err, "in another file too")

		delete(dir, name)
		_, err = loadFS(dir)
		require.ErrorContains(t, err, name)
	}
	require.Equal(t, want.Sum(nil), got.Sum(nil))
}

func TestNewWeightsWithAnIndex(t *testing.T) {
	p, err := NewPolicy(PolicyConfig{})
	require.NoError(t, err)
	defer func() { require.NoError(t, p.Close()) }()
	folder := weightstest.Changed(t, Bundled(), 7, 0)
	want, err := Load(folder)
	require.NoError(t, err)
	require.NoError(t, os.Rename(folder+"/model.safetensors", folder+"/1.safetensors"))
	require.NoError(t, os.WriteFile(folder+"/model.safetensors.index.json", []byte(`{"weight_map": {"a": "1.safetensors"}}`), 0o600))
	require.NoError(t, p.LoadWeights(t.Context(), folder, "next"))
	require.Equal(t, want.logits([]int32{5}), p.Engine().model.logits([]int32{5}))

	require.NoError(t, os.Link(folder+"/1.safetensors", folder+"/model.safetensors"))
	require.ErrorContains(t, p.LoadWeights(t.Context(), folder, "third"), "delete the older")
}

func TestScalingInTwoPlacesIsRefused(t *testing.T) {
	for key, value := range map[string]any{"original_max_position_embeddings": 32, "rope_scaling": map[string]any{"rope_type": "default"}} {
		require.ErrorContains(t, Check(inMemory(t, "llama3", map[string]any{key: value})), key)
	}
}

// sequentialFS has files without ReadAt, as a zip archive does.
type sequentialFS struct{ fs.FS }

func (s sequentialFS) Open(name string) (fs.File, error) {
	f, err := s.FS.Open(name)
	return struct{ fs.File }{f}, err
}

func TestFilesWithoutRandomAccess(t *testing.T) {
	checkGolden(t, loadWith(t, 0, sequentialFS{inMemory(t, "llama3", nil)}), "logits-llama3.json.gz")
}

// The stored hash is that of plain Go, which TestTileInGoFollowsItsDefinition compares with exact arithmetic.
func TestFusedResultsAreTheSameOnEveryMachine(t *testing.T) {
	onEachProcessor(t, func(t *testing.T) {
		var all []byte
		for _, name := range []string{"llama", "llama3", "granite4"} {
			m := loadWith(t, fused, inMemory(t, name, nil))
			all = fmt.Appendf(all, "%x", m.logits(readGolden(t, "logits-"+name+".json.gz")[9].IDs))
		}
		require.Equal(t, "4b7810b6f365919f8d60ade78603ad9f3d829a5966bb6182078328454dd4ab69", fmt.Sprintf("%x", sha256.Sum256(all)))
	})
}

// With 86 layers, the bundled model has just enough weights to be fused.
func TestOnlyALargeModelIsFusedAndNewWeightsKeepThat(t *testing.T) {
	for _, c := range []struct {
		layers int
		may    bool
		want   form
	}{{85, true, 0}, {86, true, fused}, {86, false, 0}} {
		config := PolicyConfig{Model: weightstest.Deep(t, Bundled(), c.layers)}
		config.FusedArithmetic = c.may
		p, err := NewPolicy(config)
		require.NoError(t, err)
		require.Equal(t, c.want|paired, p.Engine().model.head.form)
		require.NoError(t, p.LoadWeights(t.Context(), config.Model, "next"))
		require.Equal(t, c.want|paired, p.Engine().model.head.form)
		require.NoError(t, p.Close())
	}
}

func TestAShorterWindow(t *testing.T) {
	p, err := NewPolicy(PolicyConfig{Window: 20})
	require.NoError(t, err)
	defer func() { require.NoError(t, p.Close()) }()
	require.NoError(t, p.LoadWeights(t.Context(), "model", "next"))
	require.Equal(t, 20, p.Abilities().Window)
	generate := func(prompt int) (rollout.Completion, error) {
		ids := rollout.NewTokens(make([]rollout.TokenID, prompt)...)
		return p.Generate(t.Context(), policy.Prompt{Tokens: ids}, rollout.SamplingParams{MaxTokens: 9, TopP: 1})
	}
	reply, err := generate(17)
	require.NoError(t, err)
	require.Len(t, reply.Tokens, 3)
	_, err = generate(20)
	require.ErrorIs(t, err, policy.ErrContextFull)

	for _, window := range []int{-1, 1, 2049} {
		_, err := NewPolicy(PolicyConfig{Window: window})
		require.ErrorContains(t, err, fmt.Sprintf("window: %d", window))
	}
}

// BenchmarkLoad reports all memory that is allocated for a checkpoint in bfloat16, as a multiple of its file.
func BenchmarkLoad(b *testing.B) {
	folder := weightstest.Deep(b, Bundled(), 200)
	info, err := os.Stat(folder + "/model.safetensors")
	require.NoError(b, err)
	b.SetBytes(info.Size())
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for b.Loop() {
		_, err := Load(folder)
		require.NoError(b, err)
	}
	runtime.ReadMemStats(&after)
	b.ReportMetric(float64(after.TotalAlloc-before.TotalAlloc)/float64(b.N)/float64(info.Size()), "memory/file")
}
