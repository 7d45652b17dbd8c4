package checkpoint

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// These patterns match the tensors of a mixture-of-experts layer. Its experts are either numbered, each with tensors of
// its own, or joined in a few large tensors.
var (
	expert = regexp.MustCompile(`^(.*\.layers\.\d+)\.[^.]+\.experts\.(?:(\d+)\.)?(.+)$`)
	router = regexp.MustCompile(`^(.*\.layers\.\d+)\.(?:mlp|block_sparse_moe)\.gate\.weight$`)
)

// hasExperts returns an error if the checkpoint lacks experts in a layer that needs them: a layer that has experts in
// the served model, or a router in the checkpoint.
func (c *Checkpoint) hasExperts(served *Checkpoint) error {
	layers := map[string]bool{}
	for name := range served.tensors {
		if m := expert.FindStringSubmatch(name); m != nil && c.saves(name) {
			layers[m[1]] = true
		}
	}
	parts := map[string]map[string]int64{} // for each layer, how many experts have each tensor
	count := cmp.Or(c.textSetting("num_experts").Int(), c.textSetting("num_local_experts").Int(), c.textSetting("n_routed_experts").Int())
	for name := range c.tensors {
		if m := router.FindStringSubmatch(name); m != nil && count > 0 && c.saves(name) {
			layers[m[1]] = true
		}
		if m := expert.FindStringSubmatch(name); m != nil {
			if parts[m[1]] == nil {
				parts[m[1]] = map[string]int64{}
			}
			parts[m[1]][m[3]]++
			if m[2] == "" {
				parts[m[1]][m[3]] = count
			}
		}
	}
	for _, layer := range slices.Sorted(maps.Keys(layers)) {
		// Each expert has at least two tensors: an input projection and an output projection.
		if counts := slices.Collect(maps.Values(parts[layer])); len(counts) < 2 || slices.Min(counts) < count {
			return lacks("experts of " + layer)
		}
	}
	for _, name := range served.names() {
		m := expert.FindStringSubmatch(name)
		numbered := m != nil && m[2] != "" && strings.HasSuffix(name, ".weight")
		// A checkpoint with joined experts has the same weights under other names.
		if numbered && !c.has(name) && c.saves(name) && c.joined() == "" {
			return lacks("the tensor " + served.tensors[name].name)
		}
	}
	return nil
}

// joined returns the name of the first tensor that holds all experts of a layer, or "" if the checkpoint has none.
func (c *Checkpoint) joined() (first string) {
	for name := range c.tensors {
		if m := expert.FindStringSubmatch(name); m != nil && m[2] == "" && (first == "" || name < first) {
			first = name
		}
	}
	return first
}

// publishedJoined has the prefixes of the model types whose published checkpoints join the experts of a layer in one
// tensor.
var publishedJoined = []string{"gpt_oss", "llama4", "qwen3_vl_moe", "qwen3_5_moe", "dbrx"}

func (c *Checkpoint) namesExpertsLike(served *Checkpoint) error {
	for _, name := range served.names() {
		isWeight := strings.HasSuffix(name, ".weight") || strings.HasSuffix(name, "_proj")
		if isWeight && !c.has(name) && expert.MatchString(name) && c.saves(name) {
			return fmt.Errorf("checkpoint %s has its experts under other names than %s, such as %s; %s", c.Folder, served.Folder, served.tensors[name].name, saveOriginal)
		}
	}
	return nil
}

func (c *Checkpoint) namesExpertsAsPublished() error {
	kind := c.config.Get("model_type").Str
	if name := c.joined(); name != "" && !slices.ContainsFunc(publishedJoined, func(known string) bool { return strings.HasPrefix(kind, known) }) {
		return fmt.Errorf("checkpoint %s has joined experts, such as %s; %s, or set policy.tokenizer to a folder with the served weights if those are joined too", c.Folder, c.tensors[name].name, saveOriginal)
	}
	return nil
}
