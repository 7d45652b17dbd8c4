package fake

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"focus/rollout"
)

// taskIDs is how many of the first ids of a prompt name its task.
const taskIDs = 32

// logNormal returns replies of random letters. spec has the median of their length, and the standard deviations of
// its logarithm between tasks and within one. A prompt that ends with letters gets the rest of a reply that is
// longer than those. So the lengths are the same if a client samples in parts, or branches.
func logNormal(spec string, c Config) (Script, error) {
	var median, between, within float64
	_, err := fmt.Sscanf(spec+"\n", "%g,%g,%g\n", &median, &between, &within)
	inRange := median >= 1 && between >= 0 && within > 0 // false for NaN
	if err != nil || !inRange {
		return nil, fmt.Errorf("fake server: reply %q: want lognormal:MEDIAN,BETWEEN,WITHIN, such as lognormal:3000,0.7,0.35", "lognormal:"+spec)
	}
	var letters []rollout.TokenID
	for letter := range strings.SplitSeq("abcdefghijklmnopqrstuvwxyz", "") {
		letters = append(letters, c.withDefaults().Encode(letter)...)
	}
	return func(r *Request, out *Reply) {
		sampled := 0
		for sampled < len(r.Prompt) && slices.Contains(letters, r.Prompt[len(r.Prompt)-1-sampled]) {
			sampled++
		}
		task := rand.New(rand.NewPCG(out.after(r.Prompt[:min(taskIDs, len(r.Prompt))]).h, 0))
		random := rand.New(rand.NewPCG(r.key(), out.start.h))
		center := median * math.Exp(between*task.NormFloat64())
		// longer is twice the share of this task's replies that get as far as this one.
		longer := math.Erfc(math.Log(float64(sampled)/center) / within / math.Sqrt2)
		length := center * math.Exp(within*math.Sqrt2*math.Erfcinv(longer*random.Float64()))
		for range int(min(length-float64(sampled), float64(r.MaxTokens))) {
			out.Tokens = append(out.Tokens, letters[random.IntN(len(letters))])
		}
		out.Tokens = append(out.Tokens, r.eos)
	}, nil
}
