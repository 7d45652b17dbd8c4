package tinylm

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// bundledShape is the shape of the embedded model.
var bundledShape = Config{
	Arch: "Qwen3ForCausalLM", Hidden: 128, Layers: 5, Heads: 4, KVHeads: 2, HeadDim: 32, FF: 384, Vocab: 640,
	Window: 2048, NormEps: 1e-6, Theta: 1e4, Tied: true, QKNorm: true,
}

// randomModel returns a model with random weights whose logits are neither all equal nor extreme.
func randomModel(c Config, seed uint64) *Model { return randomModelIn(0, c, seed) }

func randomModelIn(f form, c Config, seed uint64) *Model {
	rng := rand.New(rand.NewPCG(seed, 1))
	c.multipliers = llamaMultipliers(c.HeadDim)
	gains := func(n int) []float32 {
		v := normal(rng, n, 0.1)
		for i := range v {
			v[i]++
		}
		return v
	}
	q, kv := c.Heads*c.HeadDim, c.KVHeads*c.HeadDim
	m := &Model{Config: c, embed: pack(f, normal(rng, c.Vocab*c.Hidden, 0.3), c.Hidden), norm: gains(c.Hidden), arithmetic: f & fused}
	m.rope = m.ropeTable()
	m.head = m.embed
	for range c.Layers {
		l := layer{
			inNorm: gains(c.Hidden), postNorm: gains(c.Hidden),
			qkv: pack(f, normal(rng, (q+2*kv)*c.Hidden, 0.1), c.Hidden), out: pack(f, normal(rng, c.Hidden*q, 0.1), q),
			gateUp: pack(f, normal(rng, 2*c.FF*c.Hidden, 0.1), c.Hidden), down: pack(f, normal(rng, c.Hidden*c.FF, 0.1), c.FF),
		}
		if c.QKNorm {
			l.qNorm, l.kNorm = gains(c.HeadDim), gains(c.HeadDim)
		}
		m.layers = append(m.layers, l)
	}
	return m
}

func normal(rng *rand.Rand, n int, scale float32) []float32 {
	v := make([]float32, n)
	for i := range v {
		v[i] = float32(rng.NormFloat64()) * scale
	}
	return v
}

func randomIDs(rng *rand.Rand, n, vocab int) []int32 {
	ids := make([]int32, n)
	for i := range ids {
		ids[i] = rng.Int32N(int32(vocab))
	}
	return ids
}

// BenchmarkDecode measures sampling on one core, with 200 ids of context and one new id per sequence and step.
func BenchmarkDecode(b *testing.B) {
	for _, batch := range []int{1, 8, 32} {
		b.Run(fmt.Sprintf("batch=%d", batch), func(b *testing.B) {
			m := randomModel(bundledShape, 1)
			rng := rand.New(rand.NewPCG(1, 1))
			var s scratch
			caches := make([]kvCache, batch)
			spans := make([]span, batch)
			rows := make([]row, batch)
			for i := range caches {
				m.forward(&s, []span{{seq: &caches[i], ids: randomIDs(rng, 200, m.Vocab)}})
				spans[i] = span{seq: &caches[i], ids: randomIDs(rng, 1, m.Vocab)}
				rows[i] = row{&caches[i], 200}
			}
			for b.Loop() {
				m.forward(&s, spans)
				m.predict(&s, rows)
				for i := range caches {
					caches[i].n = 200
					caches[i].blocks[200/blockLen].claimed.Store(200 % blockLen)
				}
			}
			b.ReportMetric(float64(batch)*float64(b.N)/b.Elapsed().Seconds(), "tokens/s")
		})
	}
}

// BenchmarkPrefill measures how fast one core reads a prompt of 512 ids.
func BenchmarkPrefill(b *testing.B) {
	m := randomModel(bundledShape, 1)
	ids := randomIDs(rand.New(rand.NewPCG(1, 1)), 512, m.Vocab)
	var s scratch
	for b.Loop() {
		var kv kvCache
		for at := 0; at < len(ids); at += 128 {
			m.forward(&s, []span{{seq: &kv, ids: ids[at : at+128]}})
		}
	}
	b.ReportMetric(float64(len(ids))*float64(b.N)/b.Elapsed().Seconds(), "tokens/s")
}
