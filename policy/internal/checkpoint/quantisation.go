package checkpoint

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// Served reads the model that a server was started with from its folder, which may lack the weights. It returns nil if
// the folder has no config.json.
func Served(folder string) *Checkpoint {
	c := &Checkpoint{tensors: map[string]tensor{}}
	if c.read(folder) != nil {
		clear(c.tensors) // an incomplete set of tensors would look like another model
	}
	if !c.config.IsObject() || c.Adapter {
		return nil
	}
	return c
}

var (
	// weightName matches the names of the tensors that can hold quantised values. The type alone does not tell, because
	// an unquantised model has integer tensors too, such as position_ids.
	weightName = regexp.MustCompile(`(weight|weight_packed|_proj|_blocks)$`)
	scaleName  = regexp.MustCompile(`(weight_scale\w*|input_scale|scales|qzeros)$`)
)

func (t tensor) quantised() bool {
	return !slices.Contains([]string{"BF16", "F16", "F32", "F64"}, t.DType) && weightName.MatchString(t.name)
}

func (c *Checkpoint) quantisationSetting(key string) gjson.Result {
	return c.textSetting("quantization_config." + key)
}

// Quantisation returns the method by which the weights are quantised, or "" if they are not. If the folder has tensors,
// their types decide, because a trainer that has dequantised a model may still save its quantization_config.
func (c *Checkpoint) Quantisation() string {
	method := c.quantisationSetting("quant_method").Str
	if len(c.tensors) == 0 {
		return method
	}
	for _, name := range c.names() {
		if t := c.tensors[name]; t.quantised() {
			return cmp.Or(method, t.DType)
		}
	}
	return ""
}

// QuantisedLike returns an error if the checkpoint is not quantised in the same way as the model that a server was
// started with. The server would cast the weights, keep its old scales, and report success
// (model_loader/reload/layerwise.py of vLLM 0.32.0).
func (c *Checkpoint) QuantisedLike(served *Checkpoint) error {
	method := served.Quantisation()
	if err := c.QuantisedIf(method); err != nil || method == "" {
		return err
	}
	if err := c.sameScheme(served); err != nil {
		return fmt.Errorf("checkpoint %s is not quantised like %s, which the server was started with: %w; quantise it in the same way", c.Folder, served.Folder, err)
	}
	return nil
}

// QuantisedIf returns an error unless the checkpoint is quantised exactly if method is not empty. method is the
// quantisation of the model that the server was started with.
func (c *Checkpoint) QuantisedIf(method string) error {
	switch own := c.Quantisation(); {
	case own == "" && method != "":
		return fmt.Errorf("checkpoint %s has plain weights without scales, which would ruin a server whose model has a quantization_config (%s); "+
			"start the server with the plain model, or quantise the checkpoint in the same way", c.Folder, method)
	case own != "" && method == "":
		return fmt.Errorf("checkpoint %s is quantised (%s), and the server's model has no quantization_config; "+
			"save plain weights, also for a server that quantises them itself", c.Folder, own)
	}
	return nil
}

func (c *Checkpoint) sameScheme(served *Checkpoint) error {
	for _, key := range []string{"quant_method", "format", "bits", "group_size", "weight_block_size.0", "weight_block_size.1", "activation_scheme"} {
		got, want := c.quantisationSetting(key).String(), served.quantisationSetting(key).String()
		if got != "" && want != "" && got != want {
			return fmt.Errorf("its quantization_config.%s is %s, not %s", key, got, want)
		}
	}
	for _, name := range served.names() {
		want := served.tensors[name]
		got, ok := c.tensors[name]
		if ok && got.DType != want.DType && (got.quantised() || want.quantised()) {
			return fmt.Errorf("the tensor %s has the type %s, not %s", got.name, got.DType, want.DType)
		}
		// Scales of experts are not required, because a trainer may join the experts of a layer under another name.
		if !ok && scaleName.MatchString(name) && c.saves(name) && !strings.Contains(name, ".experts.") {
			return fmt.Errorf("it lacks the scales %s", want.name)
		}
	}
	return nil
}
