package checkpoint

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"focus/policy/tokenizer"
	"focus/rollout"
)

// CheckVersion refuses a name that new weights cannot have.
func CheckVersion(v rollout.PolicyVersion) error {
	if v == "" || v == "default" || len(v) > 128 || strings.ContainsFunc(string(v), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }) {
		return fmt.Errorf("version %.140q: give a name such as step-3, of at most 128 bytes and without spaces; servers use \"default\" for weights without a name", v)
	}
	return nil
}

// Fits refuses weights that cannot replace those of the model in a folder. It compares what that
// folder has: its config.json, and its tensors.
func (c *Checkpoint) Fits(model string) error {
	if c.Adapter {
		return nil
	}
	if err := c.fits(model); err != nil {
		return fmt.Errorf("checkpoint %s: %w", c.Folder, err)
	}
	return nil
}

func (c *Checkpoint) fits(model string) error {
	served := &Checkpoint{tensors: map[string]tensor{}}
	_ = served.read(model) // a folder with only a tokenizer leaves nothing to compare
	for _, key := range []string{"model_type", "hidden_size", "intermediate_size", "num_hidden_layers", "num_attention_heads", "num_key_value_heads", "vocab_size"} {
		if want, got := served.config.Get(key).String(), c.config.Get(key).String(); want != "" && got != "" && want != got {
			return fmt.Errorf("it is another model: its %s is %s, and that of %s is %s", key, got, model, want)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.tensors)) {
		if prefix, _, _ := strings.Cut(name, "."); slices.Contains([]string{"_orig_mod", "module", "base_model", "_fsdp_wrapped_module"}, prefix) {
			return fmt.Errorf("the tensor %s has the prefix of a wrapper; unwrap the model before you save it", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(served.tensors)) {
		got, ok := c.tensors[name]
		if want := served.tensors[name]; ok && !slices.Equal(got.Shape, want.Shape) {
			return fmt.Errorf("the tensor %s has the shape %v, and in %s it has %v", name, got.Shape, model, want.Shape)
		}
		if !ok && c.needs(name) {
			return fmt.Errorf("it lacks the tensor %s, of which a server would keep the old values", name)
		}
	}
	return c.hasExperts(served)
}

// needs reports whether every trainer saves a tensor under this name. They drop buffers and tied heads,
// and may join the experts of a layer.
func (c *Checkpoint) needs(name string) bool {
	if strings.HasPrefix(name, "model.layers.") {
		return c.saves(name) && strings.HasSuffix(name, ".weight") && !strings.Contains(name, ".experts.")
	}
	return name == embeddings || name == "model.norm.weight" || name == head && !c.LacksHead()
}

// saves reports whether a tensor is outside the layers for speculative decoding, which trainers drop.
func (c *Checkpoint) saves(name string) bool {
	var layer int64
	if _, err := fmt.Sscanf(name, "model.layers.%d.", &layer); err == nil {
		return layer < c.config.Get("num_hidden_layers").Int()
	}
	return !strings.Contains(name, "mtp")
}

// SameVocabulary refuses a checkpoint whose tokenizer, if it has one, gives an id another text
// than decode. A hash cannot tell, because transformers saves the same tokenizer with other bytes.
func (c *Checkpoint) SameVocabulary(decode func([]rollout.TokenID) (string, []int)) error {
	if _, err := os.Stat(filepath.Join(c.Folder, "tokenizer.json")); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	theirs, err := tokenizer.Load(c.Folder)
	if err != nil {
		return err
	}
	for id := range rollout.TokenID(theirs.VocabSize()) {
		// After another id, no decoder strips a space from the start.
		pair := []rollout.TokenID{0, id}
		text, ends := decode(pair)
		if want := theirs.Decode(pair); text != want && ends[1] > ends[0] && !strings.ContainsRune(want, unicode.ReplacementChar) {
			return fmt.Errorf("checkpoint %s has another tokenizer than the job: its id %d is %q, not %q", c.Folder, id, theirs.Bytes(id), text[ends[0]:])
		}
	}
	return nil
}
