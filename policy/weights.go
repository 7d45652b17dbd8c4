package policy

import (
	"fmt"
	"strconv"
	"strings"

	"focus/policy/internal/rounding"
)

// Weights help to notice that a model is another one than before under the same name and version.
type Weights struct {
	// Root is the folder or the name from which the server loaded them. Empty: unknown.
	Root string `json:"root,omitempty"`
	// Logprobs are those of the ids of a fixed text. Empty: unknown.
	Logprobs Logprobs `json:"logprobs,omitempty"`
	// ConfigHash is the SHA-256 of the settings with which a local engine computes, such as those of config.json.
	// Empty: unknown.
	ConfigHash string `json:"config_sha256,omitempty"`
}

// minDrift is the number of ids from which on a few exceptions do not decide a comparison of logprobs.
const minDrift = 32

// Changed says why the weights cannot be those of now. It is empty if nothing shows a difference.
func (w Weights) Changed(now Weights) string {
	if w.Root != "" && now.Root != "" && w.Root != now.Root {
		return fmt.Sprintf("the server has loaded %s instead of %s; if that is a copy of the same weights, let it load them from the old place", now.Root, w.Root)
	}
	if w.ConfigHash != "" && now.ConfigHash != "" && w.ConfigHash != now.ConfigHash {
		return "its config.json has other settings, or it has other stop tokens"
	}
	n := len(w.Logprobs)
	if n < minDrift || n != len(now.Logprobs) {
		return ""
	}
	if d := rounding.Distance(w.Logprobs, now.Logprobs); d > rounding.Limit {
		return fmt.Sprintf("its name is the same, but not its weights: the logprobs of a fixed text differ by %.2f on average, and rounding explains at most %g", d, rounding.Limit)
	}
	return ""
}

// Logprobs are written as one text, so that a person can still read the file around them.
type Logprobs []float32

// MarshalText writes four decimals of each.
func (l Logprobs) MarshalText() ([]byte, error) {
	var b []byte
	for i, v := range l {
		if i > 0 {
			b = append(b, ' ')
		}
		b = strconv.AppendFloat(b, float64(v), 'f', 4, 32)
	}
	return b, nil
}

// UnmarshalText implements [encoding.TextUnmarshaler].
func (l *Logprobs) UnmarshalText(b []byte) error {
	*l = nil
	for word := range strings.FieldsSeq(string(b)) {
		v, err := strconv.ParseFloat(word, 32)
		if err != nil {
			return fmt.Errorf("read logprobs: %w", err)
		}
		*l = append(*l, float32(v))
	}
	return nil
}
