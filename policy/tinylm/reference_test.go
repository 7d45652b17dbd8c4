package tinylm

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

// reference computes the logprob of each id except the first in float64, in the simplest way. The angles of RoPE are
// float32, as in transformers.
func reference(m *Model, ids []int32) []float64 {
	times := func(w *matrix, x []float64) []float64 {
		y, row := make([]float64, w.rows), make([]float32, w.n)
		for r := range y {
			w.row(row, r)
			for k, u := range x {
				y[r] += float64(row[k]) * u
			}
		}
		return y
	}
	norm := func(x []float64, gain []float32) []float64 {
		y, sum := make([]float64, len(x)), 0.0
		for _, v := range x {
			sum += v * v
		}
		for i, v := range x {
			y[i] = v / math.Sqrt(sum/float64(len(x))+m.NormEps) * float64(gain[i])
		}
		return y
	}
	head := func(x []float64, gain []float32, pos int) []float64 {
		if gain != nil {
			x = norm(x, gain)
		}
		half := len(x) / 2
		y := make([]float64, len(x))
		for i := range half {
			cos, sin := float64(m.rope[(pos*half+i)*2]), float64(m.rope[(pos*half+i)*2+1])
			y[i], y[half+i] = x[i]*cos-x[half+i]*sin, x[half+i]*cos+x[i]*sin
		}
		return y
	}
	dim, group := m.HeadDim, m.Heads/m.KVHeads
	keys, values := make([][][]float64, m.Layers*m.KVHeads), make([][][]float64, m.Layers*m.KVHeads)
	var out []float64
	for pos, id := range ids {
		row := make([]float32, m.Hidden)
		m.embed.row(row, int(id))
		x := make([]float64, m.Hidden)
		for i, v := range row {
			x[i] = float64(v)
		}
		for li := range m.layers {
			l := &m.layers[li]
			qkv := times(&l.qkv, norm(x, l.inNorm))
			var att []float64
			for h := range m.Heads {
				at := li*m.KVHeads + h/group
				if h%group == 0 {
					k := qkv[(m.Heads+h/group)*dim:]
					keys[at] = append(keys[at], head(k[:dim], l.kNorm, pos))
					values[at] = append(values[at], k[m.KVHeads*dim:][:dim])
				}
				q, mix, sum := head(qkv[h*dim:(h+1)*dim], l.qNorm, pos), make([]float64, dim), 0.0
				for j, k := range keys[at] {
					score := 0.0
					for i := range k {
						score += q[i] * k[i]
					}
					p := math.Exp(score / math.Sqrt(float64(dim)))
					sum += p
					for i, v := range values[at][j] {
						mix[i] += p * v
					}
				}
				for _, v := range mix {
					att = append(att, v/sum)
				}
			}
			for i, v := range times(&l.out, att) {
				x[i] += v
			}
			ff := times(&l.gateUp, norm(x, l.postNorm))
			for i, z := range ff[:m.FF] {
				ff[i] = z / (1 + math.Exp(-z)) * ff[m.FF+i]
			}
			for i, v := range times(&l.down, ff[:m.FF]) {
				x[i] += v
			}
		}
		if pos+1 < len(ids) {
			logits, sum := times(&m.head, norm(x, m.norm)), 0.0
			for _, v := range logits {
				sum += math.Exp(v)
			}
			out = append(out, logits[ids[pos+1]]-math.Log(sum))
		}
	}
	return out
}

// TestLogprobsAgreeWithFloat64 also prints the rounding error of the engine.
func TestLogprobsAgreeWithFloat64(t *testing.T) {
	slowtest.Mark(t)
	m, err := loadFS(Bundled())
	require.NoError(t, err)
	worst, sum, n := 0.0, 0.0, 0
	for _, c := range readGolden(t, "logits-bundled.json.gz") {
		ids := c.IDs[:min(len(c.IDs), 200)]
		logits := m.logits(ids)
		for i, want := range reference(m, ids) {
			d := math.Abs(float64((&sampler{}).logprob(logits[i], ids[i+1])) - want)
			worst, sum, n = max(worst, d), sum+d, n+1
		}
	}
	t.Logf("%d logprobs differ from float64 by at most %.2g, by %.2g on average", n, worst, sum/float64(n))
	require.Less(t, worst, 3e-5)
}
