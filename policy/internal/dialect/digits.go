package dialect

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// leadingDigits returns the value and the number of the digits at the start of b, up to eight. It reads eight bytes as
// one word, because the processor would mispredict a loop at the end of nearly every number.
func leadingDigits(b []byte) (value uint64, n int) {
	const each = 0x0101010101010101
	w := binary.LittleEndian.Uint64(b) ^ each*'0'
	n = bits.TrailingZeros64((w+each*6|w)&(each*0xF0)) >> 3 // n is the index of the first byte that is no digit
	// Neighbouring digits are joined into numbers of two, four and then eight digits.
	w = w << uint(64-8*n) * (10<<8 + 1) >> 8 & 0x00FF00FF00FF00FF
	return w * (100<<16 + 1) >> 16 & 0x0000FFFF0000FFFF * (10000<<32 + 1) >> 32, n
}

var powersOfTen = [...]float64{1, 10, 100, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8}

// quickFloat reads a number like -0.25 or -1.5e-07 from the start of b, and returns the same bits as strconv. n is the
// number of bytes read, or 0 if the caller must use strconv.
func quickFloat(b []byte) (v float32, n int) {
	const maxRead = len("-0.") + 3*8 + len("e-07,")
	if len(b) < maxRead {
		return 0, 0
	}
	sign := 1.0
	if b[0] == '-' {
		sign, n = -1, 1
	}
	if b[n]-'0' > 9 || b[n+1] != '.' {
		return 0, 0
	}
	digits := float64(b[n] - '0')
	places := 0
	n += 2
	for range 3 {
		more, k := leadingDigits(b[n:])
		digits = digits*powersOfTen[k] + float64(int64(more))
		places += k
		n += k
	}
	if b[n] == 'e' && b[n+1] == '-' && b[n+2]-'0' <= 9 && b[n+3]-'0' <= 9 {
		places += int(b[n+2]-'0')*10 + int(b[n+3]-'0')
		n += 4
	}
	const mostPlaces = 31 // this stays far from the subnormal numbers, which round at another bit
	if numberByte(b[n]) || places > mostPlaces {
		return 0, 0
	}
	near := sign * digits * math.Pow10(-places)
	if nearTie(near) {
		return 0, 0
	}
	return float32(near), n
}

// nearTie reports whether f is so close to the middle between two float32 values that the rounding errors in f could
// decide which one it becomes. In quickFloat these errors are below 8 units of the last bit.
func nearTie(f float64) bool {
	const dropped, margin = 52 - 23, 64
	return (math.Float64bits(f)-1<<(dropped-1)+margin)%(1<<dropped) <= 2*margin
}
