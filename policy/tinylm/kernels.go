package tinylm

import "math"

// Every product that is added to a sum is written as float32(a*b). The conversion forbids the compiler to fuse the
// multiplication with the addition. So Go and assembly give the same bits on every architecture.

// softmax replaces scores by exp((s - max)·scale) and returns their sum. The length is a multiple of lanes. Unused
// places contain -Inf, which becomes 0.
func softmax(s []float32, scale float32) float32 {
	if len(s)%lanes != 0 {
		panic("tinylm: scores are not padded")
	}
	if vectorExp && len(s) > 0 {
		return softmaxVector(&s[0], len(s), scale, &expTable)
	}
	return softmaxPlain(s, scale)
}

func softmaxPlain(s []float32, scale float32) float32 {
	top := float32(math.Inf(-1))
	for _, v := range s {
		if v > top {
			top = v
		}
	}
	var sum [8]float32
	for i, v := range s {
		e := exp32(float32((v - top) * scale))
		s[i] = e
		sum[i%8] += e
	}
	return ((sum[0] + sum[4]) + (sum[2] + sum[6])) + ((sum[1] + sum[5]) + (sum[3] + sum[7]))
}

// gate sets y[i] = silu(a[i])·b[i], silu(z) = z/(1+e^-z).
func gate(y, a, b []float32) {
	a, b = a[:len(y)], b[:len(y)]
	done := 0
	if vectorExp && len(y) >= 8 {
		done = len(y) / 8 * 8
		gateVector(&y[0], &a[0], &b[0], done, &expTable)
	}
	gatePlain(y[done:], a[done:], b[done:])
}

func gatePlain(y, a, b []float32) {
	for i, z := range a {
		y[i] = z / (1 + exp32(-z)) * b[i]
	}
}

// Constants of exp32, in Go and in assembly.
const (
	expLow   = -87 // for x up to this, the result is 0, because e^x is close to the smallest normal float32
	expHigh  = 88  // for x above this, the result is e^88, so that 2^n fits into a float32
	log2e    = 1.44269504088896341
	expRound = 3 << 22     // adding this rounds a number to an integer, because the sum has no bits left for a fraction
	ln2Hi    = 0.693359375 // has so few bits that n·ln2Hi is exact
	ln2Lo    = -2.12194440e-4
)

// expTable has each constant eight times, in the order in which the assembly uses them.
var expTable = func() (t [13][8]float32) {
	for i, c := range []float32{
		expHigh, expLow, log2e, expRound, ln2Hi, ln2Lo, 1.0 / 5040, 1.0 / 720, 1.0 / 120, 1.0 / 24, 1.0 / 6, 0.5, 1,
	} {
		for lane := range t[i] {
			t[i][lane] = c
		}
	}
	return t
}()

// exp32 returns e^x with an error of at most 2 units in the last place. It splits x into n·ln2 + r with |r| ≤ ln2/2,
// computes e^r with a Taylor polynomial of degree 7, and multiplies by 2^n.
func exp32(x float32) float32 {
	if x <= expLow {
		return 0
	}
	if expHigh < x {
		x = expHigh
	}
	whole := float32(x*log2e) + expRound
	n := whole - expRound
	r := x - float32(n*ln2Hi)
	r -= float32(n * ln2Lo)
	p := float32(1.0 / 5040)
	p = float32(p*r) + 1.0/720
	p = float32(p*r) + 1.0/120
	p = float32(p*r) + 1.0/24
	p = float32(p*r) + 1.0/6
	p = float32(p*r) + 0.5
	p = float32(p*r) + 1
	p = float32(p*r) + 1
	return float32(p * math.Float32frombits(math.Float32bits(whole)<<23+math.Float32bits(1)))
}

// rmsNorm sets y = x / rms(x) · gain. The sum is a float64, because its error would affect the whole row. The square
// of a float32 is exact in float64, so it needs no conversion.
func rmsNorm(y, x, gain []float32, eps float64) {
	x, y = x[:len(gain)], y[:len(gain)]
	var a, b, c, d float64
	i := 0
	for ; i+4 <= len(x); i += 4 {
		v := (*[4]float32)(x[i:])
		p, q, r, s := float64(v[0]), float64(v[1]), float64(v[2]), float64(v[3])
		a, b, c, d = a+p*p, b+q*q, c+r*r, d+s*s
	}
	for _, v := range x[i:] {
		a += float64(v) * float64(v)
	}
	scale := 1 / math.Sqrt(((a+b)+(c+d))/float64(len(x))+eps)
	for i, g := range gain {
		y[i] = float32(float64(x[i])*scale) * g
	}
}
