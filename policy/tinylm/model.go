package tinylm

import (
	"cmp"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"

	"focus/internal/client/hub"
	"focus/internal/client/weightfiles"
)

// Model is a checkpoint in memory. It is read-only, so several engines can share it.
type Model struct {
	Config

	embed  matrix    // vocab × hidden
	head   matrix    // vocab × hidden; the same as embed when tied
	norm   []float32 // [hidden]
	layers []layer
	rope   []float32 // [window][headDim/2] pairs cos, sin

	arithmetic form // fused or 0
}

// layer is one decoder layer. Matrices with the same input are stacked into one, so that the input is read once.
type layer struct {
	inNorm, postNorm []float32
	qNorm, kNorm     []float32 // nil without QK-norm
	qkv              matrix    // (heads+2·kvHeads)·headDim × hidden
	out              matrix    // hidden × heads·headDim
	gateUp           matrix    // 2·ff × hidden
	down             matrix    // hidden × ff
}

// Load reads a checkpoint folder in Hugging Face format, or the folder of a LoRA adapter and its base model.
func Load(dir string) (*Model, error) {
	folders, err := hub.Folders(dir)
	if err != nil {
		return nil, err
	}
	m, err := loadFS(folders)
	if err != nil {
		return nil, fmt.Errorf("checkpoint %s: %w", dir, err)
	}
	return m, nil
}

// loadFS reads config.json, the weights and, if present, generation_config.json. The weights are in model.safetensors,
// or in the files that model.safetensors.index.json names. It merges an adapter into them, if there is one. It
// does not read the tokenizer and the chat template.
func loadFS(dir fs.FS) (*Model, error) { return loader{}.load(dir, nil) }

// fusedFrom is the number of weights in its layers from which a model is computed with fused multiply-add. The
// bundled model has a million, and SmolLM2-135M a hundred million. A change of it changes digests.
const fusedFrom = 1 << 24

// loader has what a policy changes about its checkpoints.
type loader struct {
	window  int // 0 is the model's own
	mayFuse bool
}

// config reads the configuration of a checkpoint.
func (l loader) config(dir fs.FS) (Config, error) {
	c, err := readConfig(dir)
	if err != nil {
		return Config{}, err
	}
	if l.window > c.Window {
		return Config{}, fmt.Errorf("window: %d is more than the model's context length; use at most %d", l.window, c.Window)
	}
	c.Window = cmp.Or(l.window, c.Window)
	return c, nil
}

// load reads a checkpoint. Unless sum is nil, it gets the files that the weights were read from.
func (l loader) load(dir fs.FS, sum hash.Hash) (*Model, error) {
	c, err := l.config(dir)
	if err != nil {
		return nil, err
	}
	m := &Model{Config: c}
	if c.layerWeights() >= fusedFrom && l.mayFuse {
		m.arithmetic = fused
	}
	if err := m.readWeights(dir, sum); err != nil {
		return nil, err
	}
	return m, nil
}

func (m *Model) readWeights(dir fs.FS, sum hash.Hash) (err error) {
	a, err := openAdapter(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.close()) }()
	names, err := weightfiles.In(dir)
	if err := cmp.Or(err, a.checkVocabulary(m.Vocab)); err != nil {
		return err
	}
	files, err := openTensorFiles(dir, names...)
	if err != nil {
		return err
	}
	r := &reader{tensors: files.tensors, adapter: a, arithmetic: m.arithmetic}
	m.readTensors(r)
	if r.err == nil && sum != nil {
		_, r.err = io.Copy(sum, io.MultiReader(files.contents...))
	}
	if err := errors.Join(r.err, files.close()); err != nil {
		return fmt.Errorf("%s: %w", a.beside(files.name()), err)
	}
	m.rope = m.ropeTable()
	return a.finish(sum)
}

func (m *Model) readTensors(r *reader) {
	ownHead := !m.Tied || r.adapter.untie(r.tensors)
	r.adapter.replace(r.tensors)
	m.embed = r.matrix(m.Hidden, part{embedModule + ".weight", m.Vocab})
	m.norm = r.vector("model.norm.weight", m.Hidden)
	m.head = m.embed
	if ownHead {
		m.head = r.matrix(m.Hidden, part{headModule + ".weight", m.Vocab})
	}
	for i := 0; i < m.Layers && r.err == nil; i++ {
		m.layers = append(m.layers, m.readLayer(r, i))
	}
}

func (c *Config) readLayer(r *reader, i int) layer {
	name := func(module string) string { return fmt.Sprintf("model.layers.%d.%s.weight", i, module) }
	q, kv := c.Heads*c.HeadDim, c.KVHeads*c.HeadDim
	l := layer{
		inNorm:   r.vector(name("input_layernorm"), c.Hidden),
		postNorm: r.vector(name("post_attention_layernorm"), c.Hidden),
		qkv:      r.matrix(c.Hidden, part{name("self_attn.q_proj"), q}, part{name("self_attn.k_proj"), kv}, part{name("self_attn.v_proj"), kv}),
		out:      r.matrix(q, part{name("self_attn.o_proj"), c.Hidden}),
	}
	if c.Arch == granite4 {
		l.gateUp = r.matrix(c.Hidden, part{name("shared_mlp.input_linear"), 2 * c.FF})
		l.down = r.matrix(c.FF, part{name("shared_mlp.output_linear"), c.Hidden})
	} else {
		l.gateUp = r.matrix(c.Hidden, part{name("mlp.gate_proj"), c.FF}, part{name("mlp.up_proj"), c.FF})
		l.down = r.matrix(c.FF, part{name("mlp.down_proj"), c.Hidden})
	}
	if c.QKNorm {
		l.qNorm = r.vector(name("self_attn.q_norm"), c.HeadDim)
		l.kNorm = r.vector(name("self_attn.k_norm"), c.HeadDim)
	}
	return l
}
