package tinylm

import "math"

//go:generate go run ./internal/gentile

// lanes is the width of a panel: how many rows of a matrix, or positions of a block, are computed together.
const lanes = 16

// A block of keys is a panel, so lanes and blockLen must be equal. Otherwise this line does not compile.
var _ = [1]struct{}{}[lanes-blockLen]

// padded returns n rounded up to a multiple of lanes.
func padded(n int) int { return (n + lanes - 1) / lanes * lanes }

// panel is a strip of 16 rows of a matrix, or 16 positions of a block of the KV cache, stored side by side:
// panel[k][lane] is element k of one row.
type panel = [][lanes]float32

// form is a set of flags that say how a panel is stored and multiplied.
type form uint8

const (
	// paired says that each float32 of a panel holds the bits of two bfloat16, so that the panel has 32 lanes. The low
	// halves are the first 16 lanes. Pairing changes no result.
	paired form = 1 << iota
	// fused says that the panel is multiplied with fused multiply-add, so a product is not rounded before it is added.
	fused
	// forms is the number of combinations of the flags paired and fused.
	forms
)

// highHalf selects the bits of a float32 that a bfloat16 has.
const highHalf = 0xffff0000

// This many products are added to a partial sum before it is added to the total. That loses less to rounding than
// one long sum.
const (
	partial      = 16
	fusedPartial = 64
)

// width returns the number of lanes in a panel of this form.
func (f form) width() int {
	if f&paired != 0 {
		return 2 * lanes
	}
	return lanes
}

// at returns the value in one lane of a panel's row, as a float32.
func (f form) at(row *[lanes]float32, lane int) float32 {
	switch {
	case f&paired == 0:
		return row[lane]
	case lane < lanes:
		return math.Float32frombits(math.Float32bits(row[lane]) << 16)
	}
	return math.Float32frombits(math.Float32bits(row[lane-lanes]) & highHalf)
}

// kernel is an implementation of [form.tile] in assembly. Strides are in elements; n and tokens are at least 1.
type kernel func(y, w, next, x *float32, ys, xs, n, tokens int)

// instructionSet has the kernels for one kind of processor.
type instructionSet struct {
	name    string
	pairs   int           // how many pairs of each row one call of a paired kernel takes: all or half
	kernels [forms]kernel // the entry is nil for a form that plain Go must multiply
}

// processor is the instruction set that the matrix kernels use on this machine.
var processor = instructionSets()[0]

// tile is the operation that all matrix products are made of:
//
//	y[t][lane] += Σ_k w[k][lane]·x[t][k]    for t < tokens
//
// where rows of y are ys apart and rows of x are xs apart. Each element is summed in partial sums, in ascending k.
// So a token's result does not depend on which tokens it shares the call with.
//
// A real model does not fit into the processor's caches, so tile prefetches next, the panel that is needed after w.
func (f form) tile(y []float32, ys int, w, next panel, x []float32, xs, tokens int) {
	n := len(w)
	if n == 0 || tokens == 0 {
		return
	}
	// The assembly does not check bounds, so check the last elements here.
	_, _ = y[(tokens-1)*ys+f.width()-1], x[(tokens-1)*xs+n-1]
	run := processor.kernels[f]
	if run == nil {
		f.tilePlain(y, ys, w, x, xs, tokens)
		return
	}
	run(&y[0], &w[0][0], &next[0][0], &x[0], ys, xs, n, tokens)
	if done := processor.pairs; f&paired != 0 && done < lanes {
		run(&y[done], &w[0][done], &next[len(next)/2][0], &x[0], ys, xs, n, tokens)
	}
}

func (f form) tilePlain(y []float32, ys int, w panel, x []float32, xs, tokens int) {
	length := partial
	if f&fused != 0 {
		length = fusedPartial
	}
	for first := 0; first < len(w); first += length {
		part := w[first:min(first+length, len(w))]
		if f&paired == 0 {
			f.addPartialSums(y, ys, part, x[first:], xs, tokens)
			continue
		}
		var low, high [fusedPartial][lanes]float32
		for k := range part {
			for lane := range lanes {
				low[k][lane] = f.at(&part[k], lane)
				high[k][lane] = f.at(&part[k], lanes+lane)
			}
		}
		f.addPartialSums(y, ys, low[:len(part)], x[first:], xs, tokens)
		f.addPartialSums(y[lanes:], ys, high[:len(part)], x[first:], xs, tokens)
	}
}

// addPartialSums adds one partial sum to each lane of each token. The elements of w are float32.
func (f form) addPartialSums(y []float32, ys int, w panel, x []float32, xs, tokens int) {
	for t := range tokens {
		to := (*[lanes]float32)(y[t*ys:])
		if f&fused != 0 {
			addFused(to, w, x[t*xs:])
		} else {
			addRounded(to, w, x[t*xs:])
		}
	}
}

// addRounded adds a partial sum of rounded products to each lane of y. It does four lanes at a time, because more would
// not fit into the registers.
func addRounded(y *[lanes]float32, w panel, x []float32) {
	x = x[:len(w)]
	for l := 0; l < lanes; l += 4 {
		var a, b, c, d float32
		for k := range w {
			p, u := (*[4]float32)(w[k][l:]), x[k]
			a += float32(p[0] * u)
			b += float32(p[1] * u)
			c += float32(p[2] * u)
			d += float32(p[3] * u)
		}
		o := (*[4]float32)(y[l:])
		o[0] += a
		o[1] += b
		o[2] += c
		o[3] += d
	}
}

// addFused adds a partial sum to each lane of y, and emulates fused multiply-add in plain Go. The product of two
// float32 is exact in float64.
func addFused(y *[lanes]float32, w panel, x []float32) {
	var sums [lanes]float32
	for k := range w {
		u := float64(x[k])
		for lane := range sums {
			product := float64(float64(w[k][lane]) * u)
			sum := product + float64(sums[lane])
			// Rounding first to float64 and then to float32 can only go wrong midway between two float32, where the
			// last 28 bits are zero.
			if math.Float64bits(sum)&(1<<28-1) == 0 {
				sum = addToOdd(product, float64(sums[lane]))
			}
			sums[lane] = float32(sum)
		}
	}
	for lane, sum := range sums {
		y[lane] += sum
	}
}

// addToOdd returns a+b if that is exact, and otherwise its neighbour whose last bit is 1. Rounding this to float32
// gives the same as rounding the exact sum (Boldo and Melquiond, "Emulation of FMA and correctly rounded sums", 2008).
// The last bit of the rounded a+b must be 0.
func addToOdd(a, b float64) float64 {
	sum := a + b
	partOfB := sum - a
	lost := (a - (sum - partOfB)) + (b - partOfB)
	switch {
	case lost > 0:
		return math.Nextafter(sum, math.Inf(1))
	case lost < 0:
		return math.Nextafter(sum, math.Inf(-1))
	}
	return sum
}
