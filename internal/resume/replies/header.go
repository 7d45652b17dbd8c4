package replies

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"

	"focus/rollout"
)

// Format is the version of the files that this package writes.
const Format = 1

// Header says which policy the replies of a file come from.
type Header struct {
	// Weights names the weights at the time when the file was opened.
	Weights rollout.PolicyVersion `json:"weights"`
	Model   string                `json:"model"`
	// Window is the most ids of prompt and reply together.
	Window      int    `json:"window"`
	LogprobMode string `json:"logprob_mode"`
	Tokenizer   string `json:"tokenizer_sha256"`
	Template    string `json:"template_sha256"`
}

// Difference is a part of the policy that was different when a file was written.
type Difference struct {
	// Part is one of: weights, model, window, logprob mode, tokenizer, chat template.
	Part     string
	Old, New string
}

// HeaderIn returns the header of the first log in dir that can be read. It returns
// [fs.ErrNotExist] if there is none.
func HeaderIn(dir string) (h Header, err error) {
	paths, _, err := logsIn(dir)
	if err != nil {
		return h, err
	}
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			return h, err
		}
		frame := readFrame(f, new(bytes.Buffer))
		if err := f.Close(); err != nil {
			return h, err
		}
		var first headerFrame
		if k, _, payload, ok := parseFrame(frame); ok && k == kindHeader && json.Unmarshal(payload, &first) == nil {
			return first.Header, nil
		}
	}
	return h, fmt.Errorf("%s has no log of replies: %w", dir, fs.ErrNotExist)
}

// Differences compares the header of a file with that of this life.
func (h Header) Differences(now Header) []Difference {
	// Older releases took vLLM's "default" for a version, and left out the adapter.
	if model := rollout.PolicyVersion(now.Model); h.Weights == "default" && now.Weights == model || now.Weights == h.Weights+"+"+model {
		h.Weights = now.Weights
	}
	var out []Difference
	for _, p := range []struct {
		part     string
		old, now any
	}{
		{"weights", h.Weights, now.Weights},
		{"model", h.Model, now.Model},
		{"window", h.Window, now.Window},
		{"logprob mode", h.LogprobMode, now.LogprobMode},
		{"tokenizer", h.Tokenizer, now.Tokenizer},
		{"chat template", h.Template, now.Template},
	} {
		if p.old != p.now {
			out = append(out, Difference{Part: p.part, Old: fmt.Sprintf("%v", p.old), New: fmt.Sprintf("%v", p.now)})
		}
	}
	return out
}

// headerFrame is the payload of the first frame of a file.
type headerFrame struct {
	Format int `json:"format"`
	Header
}

func (h Header) encode() []byte {
	b, _ := json.Marshal(headerFrame{Format, h}) // strings and numbers can always be written
	return b
}
