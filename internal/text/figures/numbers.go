package figures

import (
	"math"
	"strconv"
	"strings"
)

// Numbers outside this range are written with an exponent. Smaller ones are mostly what rounding has left of a 0.
const (
	leastPlain = 1e-9
	mostPlain  = 1e18
)

// Reward writes a reward, or a mean of rewards: 1234, -2500.5, 0.333, 0.0000125. It has three decimals, or three
// significant digits if these need more. It ends in no 0 after the point. Only 1 is written as 1, because that
// means full success: 0.9996 gets the decimals that tell it from 1.
func Reward(x float64) string {
	for decimals := 3; ; decimals++ {
		if text := plain(x, decimals); text != "1" || x == 1 {
			return text
		}
	}
}

// Short writes a number such as an advantage with three significant digits, and with all digits before the point.
func Short(x float64) string { return plain(x, 0) }

// Mean writes a mean reward for a column, with three decimals. One that would look like 0 is written as a [Reward].
func Mean(x float64) string {
	if size := math.Abs(x); size < leastPlain {
		x = 0
	} else if size < 0.0005 {
		return Reward(x)
	}
	return strconv.FormatFloat(x, 'f', 3, 64)
}

// Exact writes all digits of a reward.
func Exact(x float64) string {
	if !isPlain(x) {
		return strconv.FormatFloat(x, 'g', -1, 64)
	}
	return strconv.FormatFloat(x, 'f', -1, 64)
}

func isPlain(x float64) bool { return math.Abs(x) >= leastPlain && math.Abs(x) < mostPlain }

// plain writes at least three significant digits and so many decimals.
func plain(x float64, decimals int) string {
	if !isPlain(x) {
		return strconv.FormatFloat(x+0, 'g', 3, 64) // adding 0 turns -0 into 0
	}
	decimals = max(decimals, 2-int(math.Floor(math.Log10(math.Abs(x)))))
	text := strconv.FormatFloat(x, 'f', decimals, 64)
	if decimals == 0 {
		return text
	}
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}
