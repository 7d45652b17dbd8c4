package tinylm

import (
	"encoding/binary"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// onEachProcessor runs a test with each instruction set that this machine has, and in plain Go.
func onEachProcessor(t *testing.T, test func(t *testing.T)) {
	defer func(was instructionSet) { processor = was }(processor)
	for _, processor = range append(instructionSets(), instructionSet{name: "Go"}) {
		t.Run(processor.name, test)
	}
}

// pack stores w, which is [rows][n]. For a paired form, it first cuts the values of w to bfloat16.
func pack(f form, w []float32, n int) matrix {
	m := newMatrix(f, len(w)/n, n)
	var raw []byte
	for r := range m.rows {
		row := w[r*n:][:n]
		if f&paired == 0 {
			m.setRow(r, row)
			continue
		}
		for k, v := range row {
			row[k] = math.Float32frombits(math.Float32bits(v) >> 16 << 16)
			raw = binary.LittleEndian.AppendUint16(raw, uint16(math.Float32bits(v)>>16))
		}
		if (r+1)%f.width() == 0 || r+1 == m.rows {
			m.setPanel(r, raw)
			raw = nil
		}
	}
	return m
}

// exactFMA rounds a·b+c once, from all of its digits.
func exactFMA(a, b, c float32) float32 {
	product := float64(a) * float64(b)
	if sum := product + float64(c); math.IsNaN(sum) || math.IsInf(sum, 0) {
		return float32(sum)
	}
	sum, _ := new(big.Float).SetPrec(1000).Add(big.NewFloat(product), big.NewFloat(float64(c))).Float32()
	return sum
}

// dot is what tile makes of one element of y.
func dot(f form, total float32, w, x []float32) float32 {
	length, step := 16, func(a, b, c float32) float32 { return float32(a*b) + c }
	if f&fused != 0 {
		length, step = 64, exactFMA
	}
	for first := 0; first < len(w); first += length {
		var sum float32
		for k := first; k < min(len(w), first+length); k++ {
			sum = step(w[k], x[k], sum)
		}
		total += sum
	}
	return total
}

func TestTileInGoFollowsItsDefinition(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := form(rapid.IntRange(0, int(forms)-1).Draw(t, "form"))
		n := rapid.IntRange(1, 140).Draw(t, "n")
		y := floats(t, "y", f.width())
		w, x := floats(t, "w", n*f.width()), floats(t, "x", n)
		m := pack(f, w, n)
		want := slices.Clone(y)
		for lane := range want {
			want[lane] = dot(f, y[lane], w[lane*n:][:n], x)
		}
		f.tilePlain(y, 0, m.panels, x, 0, 1)
		requireSameBits(t, want, y)
	})
}

// Each case runs every pass of every kernel.
func TestTileInAssemblyEqualsGo(t *testing.T) {
	onEachProcessor(t, rapid.MakeCheck(func(t *rapid.T) {
		const most = 17
		n := rapid.IntRange(1, 140).Draw(t, "n")
		for f := range forms {
			ys, xs := f.width()+rapid.IntRange(0, 3).Draw(t, "ys"), n+rapid.IntRange(0, 5).Draw(t, "xs")
			y, x := floats(t, "y", most*ys), floats(t, "x", most*xs)
			w := pack(f, floats(t, "w", n*f.width()), n).panels
			want := slices.Clone(y)
			f.tilePlain(want, ys, w, x, xs, most)
			for tokens := 0; tokens <= most && processor.kernels[f] != nil; tokens++ {
				got := slices.Clone(y)
				f.tile(got, ys, w, w, x, xs, tokens)
				requireSameBits(t, slices.Concat(want[:tokens*ys], y[tokens*ys:]), got)
			}
		}
	}))
}

// In each case, the sum in float64 lies midway between two float32, and the exact sum does not.
func TestFusedTileRoundsOnce(t *testing.T) {
	onEachProcessor(t, func(t *testing.T) {
		for _, c := range [][3]float32{
			{1 + 0x1p-12, 1 + 0x1p-12, 0x1p-80},
			{-1 - 0x1p-12, 1 + 0x1p-12, -0x1p-80},
			{1 + 0x1p-23, 0x1p-24 - 0x1p-47, 1 + 0x1p-23},
			{0x1p-75 + 0x1p-98, 0x1p-75 - 0x1p-98, 0x1p-130 + 0x1p-149}, // subnormal
		} {
			want := exactFMA(c[0], c[1], c[2])
			require.NotEqual(t, want, float32(float64(c[0])*float64(c[1])+float64(c[2])), "%x", c)
			y, w := make([]float32, lanes), panel{{c[2]}, {c[0]}}
			fused.tile(y, lanes, w, w, []float32{1, c[1]}, 2, 1)
			require.Equal(t, want, y[0], "%x", c)
		}
	})
}

func TestTileChecksBounds(t *testing.T) {
	for f := range forms {
		y := make([]float32, 2*f.width())
		w, x := make(panel, 3), make([]float32, 6)
		f.tile(y, f.width(), w, w, x, 3, 2)
		require.Panics(t, func() { f.tile(y[1:], f.width(), w, w, x, 3, 2) })
		require.Panics(t, func() { f.tile(y, f.width(), w, w, x[1:], 3, 2) })
	}
}

func TestMatrix(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := form(rapid.IntRange(0, int(forms)-1).Draw(t, "form"))
		rows := rapid.IntRange(1, 70).Draw(t, "rows")
		n, tokens := rapid.IntRange(1, 70).Draw(t, "n"), rapid.IntRange(1, 3).Draw(t, "tokens")
		w, x := floats(t, "w", rows*n), floats(t, "x", tokens*stride(n))
		m := pack(f, w, n)
		back := make([]float32, n)
		y := floats(t, "y", tokens*stride(rows))
		m.times(y, x, tokens)
		for r := range rows {
			m.row(back, r)
			requireSameBits(t, w[r*n:][:n], back)
			for token := range tokens {
				requireSameBits(t, []float32{dot(f, 0, back, x[token*stride(n):])}, y[token*stride(rows)+r:][:1])
			}
		}
	})
}

func TestMatrixInBlocksGivesTheSameBits(t *testing.T) {
	const rows, n = 40, 1999
	tokens := 2*cachedInputs/n + 1
	rng := rand.New(rand.NewPCG(1, 1))
	x := normal(rng, tokens*stride(n), 1)
	for f := range forms {
		m := pack(f, normal(rng, rows*n, 1), n)
		together, alone := make([]float32, tokens*stride(rows)), make([]float32, stride(rows))
		m.times(together, x, tokens)
		m.times(alone, x[(tokens-1)*stride(n):], 1)
		require.Equal(t, alone, together[(tokens-1)*stride(rows):])
	}
}
