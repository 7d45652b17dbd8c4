package checkpoint

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/tidwall/gjson"

	"focus/policy/tokenizer"
	"focus/rollout"
)

// CheckVersion returns an error if v is not a valid version name for new weights.
func CheckVersion(v rollout.PolicyVersion) error {
	if v == "" || v == "default" || len(v) > 128 || strings.ContainsFunc(string(v), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }) {
		return fmt.Errorf("version %.140q: give a name such as step-3, of at most 128 bytes and without spaces; servers use \"default\" for weights without a name", v)
	}
	return nil
}

// Fits returns an error if the checkpoint cannot replace the weights of the model in the folder model. It compares
// whatever that folder has: its config.json, and its tensors.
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
	_ = served.read(model) // ignore the error: a folder with only a tokenizer leaves nothing to compare
	if err := c.sameConfig(served, model); err != nil {
		return err
	}
	for _, name := range c.names() {
		if prefix, _, _ := strings.Cut(name, "."); slices.Contains([]string{"_orig_mod", "module", "base_model", "_fsdp_wrapped_module"}, prefix) {
			return fmt.Errorf("the tensor %s has the prefix of a wrapper; unwrap the model before you save it", name)
		}
	}
	for _, name := range served.names() {
		got, ok := c.tensors[name]
		want := served.tensors[name]
		if ok && !slices.Equal(got.Shape, want.Shape) {
			return fmt.Errorf("the tensor %s has the shape %v, and in %s it has %v", got.name, got.Shape, model, want.Shape)
		}
		if !ok && c.needs(name) {
			return lacks("the tensor " + want.name)
		}
	}
	if len(served.tensors) > 0 {
		return c.hasExperts(served)
	}
	return cmp.Or(c.hasExperts(served), c.hasConfiguredParts())
}

func lacks(what string) error {
	return fmt.Errorf("it lacks %s, of which a server would keep the old values", what)
}

func (c *Checkpoint) sameConfig(served *Checkpoint, model string) error {
	kind := c.config.Get("model_type").Str
	if kind != "" && kind == served.config.Get("text_config.model_type").Str && kind != served.config.Get("model_type").Str {
		return fmt.Errorf("it is only the language model (%s) of %s; load the model with AutoModelForImageTextToText", kind, model)
	}
	compare := func(key string, got, want gjson.Result) error {
		// Two config.json files can write the same list with different spaces, so only numbers and texts are compared.
		if want.Type == got.Type && want.Type != gjson.JSON && want.String() != got.String() {
			return fmt.Errorf("it is another model: its %s is %s, and that of %s is %s", key, got, model, want)
		}
		return nil
	}
	var errs []error
	for _, key := range []string{"model_type", "vision_config.hidden_size", "vision_config.depth", "vision_config.num_hidden_layers"} {
		errs = append(errs, compare(key, c.config.Get(key), served.config.Get(key)))
	}
	for _, key := range []string{"hidden_size", "intermediate_size", "num_hidden_layers", "num_attention_heads", "num_key_value_heads", "vocab_size"} {
		errs = append(errs, compare(key, c.textSetting(key), served.textSetting(key)))
	}
	return cmp.Or(errs...)
}

// hasConfiguredParts returns an error if the checkpoint lacks a part that its own config.json promises, such as a
// layer. No other comparison is possible if the job names its model on Hugging Face, from where focus fetches no
// weights.
func (c *Checkpoint) hasConfiguredParts() error {
	if !c.has(embeddings) || !c.hasPrefix(textLayers) {
		return nil // this family of models names its tensors differently, so skip the check
	}
	for layer := range c.textSetting("num_hidden_layers").Int() {
		if !c.hasPrefix(fmt.Sprintf("%s%d.", textLayers, layer)) {
			return lacks(fmt.Sprintf("the tensors of layers.%d", layer))
		}
	}
	if !c.tied() && !c.hasPrefix("lm_head.") {
		return fmt.Errorf("%w; if the embeddings are the head, set tie_word_embeddings in config.json", lacks("the tensor "+c.headName()))
	}
	if c.hasVision() && !slices.ContainsFunc(c.names(), c.isVision) {
		return lacks("the vision tower")
	}
	return nil
}

func (c *Checkpoint) hasVision() bool { return c.config.Get("vision_config").IsObject() }

// isVision reports whether a tensor is a weight of the vision tower, or of another part beside the language model.
func (c *Checkpoint) isVision(name string) bool {
	return c.hasVision() && !isText(name) && c.saves(name) && strings.HasSuffix(name, "weight")
}

// needs reports whether a checkpoint must have a tensor of this name, because every trainer saves it. Trainers drop
// buffers and tied output heads, and may join the experts of a layer.
func (c *Checkpoint) needs(name string) bool {
	switch {
	case strings.Contains(name, ".experts."):
		return false
	case strings.HasPrefix(name, textLayers):
		return c.saves(name) && strings.HasSuffix(name, ".weight")
	case name == head:
		return !c.LacksHead()
	}
	return isText(name) || c.isVision(name)
}

// saves reports whether trainers save a tensor of this name. They drop the extra layers for speculative decoding.
func (c *Checkpoint) saves(name string) bool {
	var layer int64
	if _, err := fmt.Sscanf(name, textLayers+"%d.", &layer); err == nil {
		count := c.textSetting("num_hidden_layers")
		return !count.Exists() || layer < count.Int() // the config.json of Llava 1.5 leaves out the number of layers
	}
	return !strings.Contains(name, "mtp")
}

// SameVocabulary returns an error if the checkpoint has a tokenizer that decodes some id differently from the job's
// function decode. A hash of the files cannot tell, because transformers saves the same tokenizer with other bytes.
func (c *Checkpoint) SameVocabulary(decode func([]rollout.TokenID) (string, []int)) error {
	if _, err := os.Stat(filepath.Join(c.Folder, "tokenizer.json")); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	theirs, err := tokenizer.Load(c.Folder)
	if err != nil {
		return err
	}
	for id := range rollout.TokenID(theirs.VocabSize()) {
		// Decode the id after another one, because some decoders strip a space from the start of a text.
		pair := []rollout.TokenID{0, id}
		text, ends := decode(pair)
		if want := theirs.Decode(pair); text != want && ends[1] > ends[0] && !strings.ContainsRune(want, unicode.ReplacementChar) {
			return fmt.Errorf("checkpoint %s has another tokenizer than the job: its id %d is %q, not %q", c.Folder, id, theirs.Bytes(id), text[ends[0]:])
		}
	}
	return nil
}
