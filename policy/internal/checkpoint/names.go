package checkpoint

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// These are the names of tensors in a text-only model. plainName gives the same names to the language model of a
// vision-language model.
const (
	head       = "lm_head.weight"
	embeddings = "model.embed_tokens.weight"
	finalNorm  = "model.norm.weight"
	textLayers = "model.layers."
)

// renamings pairs each prefix of a nested tensor name with the prefix that the plain name has. The first pair that
// matches applies.
var renamings = [][2]string{
	{"model.language_model.", "model."},                        // Qwen3-VL, Qwen3.5, and most others in memory
	{"model.text_model.", "model."},                            // Idefics3, SmolVLM
	{"language_model.", ""},                                    // Gemma 3, Llava, InternVL
	{"model.visual.", "visual."},                               // Qwen
	{"model.vision_tower.", "vision_tower."},                   // Gemma 3 and Llava in memory
	{"model.multi_modal_projector.", "multi_modal_projector."}, // Gemma 3 and Llava in memory
	{"model.vision_model.", "vision_model."},                   // Idefics3, SmolVLM
	{"model.connector.", "connector."},                         // Idefics3, SmolVLM
	{"model.image_newline", "image_newline"},                   // Llava-NeXT in memory
}

// plainName normalises the name of a tensor. The result is the same whether transformers saved the published name or
// the name that the tensor has in memory.
func plainName(name string) string {
	for _, renaming := range renamings {
		if rest, ok := strings.CutPrefix(name, renaming[0]); ok {
			return renaming[1] + rest
		}
	}
	return name
}

// isText reports whether a plain tensor name belongs to the language model: its embeddings, a layer, the last norm or
// the output head.
func isText(name string) bool {
	return name == embeddings || name == finalNorm || name == head || strings.HasPrefix(name, textLayers)
}

// names returns the plain names of the tensors, sorted.
func (c *Checkpoint) names() []string { return slices.Sorted(maps.Keys(c.tensors)) }

func (c *Checkpoint) has(name string) bool {
	_, ok := c.tensors[name]
	return ok
}

func (c *Checkpoint) hasPrefix(prefix string) bool {
	for name := range c.tensors {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// textSetting returns a value from the language model's part of config.json. A nested section such as text_config wins,
// because the top level may use the same key for something else, as PaliGemma does with hidden_size.
func (c *Checkpoint) textSetting(key string) gjson.Result {
	for _, section := range []string{"text_config.", "llm_config."} {
		if value := c.config.Get(section + key); value.Exists() {
			return value
		}
	}
	return c.config.Get(key)
}

// publishedFlat has the model types for which SGLang knows only the published tensor names, and not the nested names
// that transformers uses in memory (load_weights in SGLang 1.0.1).
var publishedFlat = []string{"qwen2_vl", "qwen2_5_vl", "gemma3"}

const saveOriginal = "save it with save_original_format=True"

// NamesLike returns an error if the checkpoint names its tensors differently from the served model, which is the first
// of the folders that has weights. The check is for a server that silently skips unknown names. If no folder has
// weights, it judges by the model type.
func (c *Checkpoint) NamesLike(folders ...string) error {
	for _, folder := range folders {
		served := &Checkpoint{tensors: map[string]tensor{}}
		if served.read(folder) == nil {
			return cmp.Or(c.nestsLike(served), c.namesExpertsLike(served))
		}
	}
	name := c.tensors[embeddings].name
	if strings.HasPrefix(name, "model.language_model.") && slices.Contains(publishedFlat, c.config.Get("model_type").Str) {
		return fmt.Errorf("checkpoint %s has other names than the published model, such as %s; %s", c.Folder, name, saveOriginal)
	}
	return c.namesExpertsAsPublished()
}

func (c *Checkpoint) nestsLike(served *Checkpoint) error {
	for _, name := range served.names() {
		if got, want := c.tensors[name].name, served.tensors[name].name; got != "" && got != want {
			return fmt.Errorf("checkpoint %s has the tensor %s, which %s calls %s; %s", c.Folder, got, served.Folder, want, saveOriginal)
		}
	}
	return nil
}
