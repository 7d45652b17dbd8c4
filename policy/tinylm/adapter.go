package tinylm

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"slices"
	"strings"

	"focus/internal/client/weightfiles"
)

const (
	embedModule = "model.embed_tokens"
	headModule  = "lm_head"
	// adapterPrefix is what peft puts before the name of each module.
	adapterPrefix = "base_model.model."
)

// adapter is a LoRA adapter while it is merged into the tensors of its base model. A nil adapter changes nothing.
type adapter struct {
	adapterConfig
	files *tensorFiles
	// unused has the tensors that are not merged yet, by their names without the prefix.
	unused map[string]tensor
	// scales lists the factor of each merged module.
	scales []byte
}

// openAdapter returns nil for a folder without an adapter. The caller must call close.
func openAdapter(dir fs.FS) (*adapter, error) {
	if !weightfiles.IsAdapter(dir) {
		return nil, nil
	}
	config, err := readAdapterConfig(dir)
	if err != nil {
		return nil, err
	}
	files, err := openTensorFiles(dir, weightfiles.AdapterWeights)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w; focus reads no other weights of an adapter, and peft's save_pretrained writes them", err)
	}
	if err != nil {
		return nil, err
	}
	a := &adapter{adapterConfig: config, files: files, unused: map[string]tensor{}}
	for name, t := range files.tensors {
		a.unused[strings.TrimPrefix(name, adapterPrefix)] = t
	}
	return a, nil
}

func (a *adapter) close() error {
	if a == nil {
		return nil
	}
	return a.files.close()
}

// beside returns the name of the base model's file together with the adapter's, for an error.
func (a *adapter) beside(file string) string {
	if a == nil {
		return file
	}
	return weightfiles.AdapterWeights + " on " + file
}

// take returns a tensor of the adapter, and counts it as used.
func (a *adapter) take(name string) (tensor, bool) {
	t, ok := a.unused[name]
	delete(a.unused, name)
	return t, ok
}

// changes reports whether the adapter has an unused tensor of a module.
func (a *adapter) changes(module string) bool {
	return a != nil && slices.ContainsFunc(slices.Collect(maps.Keys(a.unused)), func(name string) bool {
		return strings.HasPrefix(name, module+".")
	})
}

// checkVocabulary refuses an adapter that was trained with resized embeddings.
func (a *adapter) checkVocabulary(vocab int) error {
	if a == nil {
		return nil
	}
	for _, name := range []string{".weight", ".base_layer.weight"} {
		if t, ok := a.unused[embedModule+name]; ok && len(t.Shape) > 0 && t.Shape[0] != vocab {
			return fmt.Errorf("the adapter has embeddings for %d tokens, and its base model for %d: save the result of peft's merge_and_unload", t.Shape[0], vocab)
		}
	}
	return nil
}

// untie gives a base model with tied embeddings an output layer of its own, if the adapter changes one of the two
// layers. In training, that change does not reach the other layer. It reports whether it has done so.
func (a *adapter) untie(base map[string]tensor) bool {
	if !a.changes(embedModule) && !a.changes(headModule) {
		return false
	}
	shared := base[embedModule+".weight"]
	for _, module := range []string{headModule, embedModule} {
		// Beside a layer with LoRA, peft saves the tensor that both layers share.
		if t, ok := a.take(module + ".base_layer.weight"); ok {
			shared = t
		}
	}
	base[embedModule+".weight"], base[headModule+".weight"] = shared, shared
	return true
}

// replace puts the whole tensors of the adapter, such as those of modules_to_save, in the place of the base model's.
func (a *adapter) replace(base map[string]tensor) {
	if a == nil {
		return
	}
	for name, t := range a.unused {
		original := strings.Replace(name, ".base_layer.", ".", 1)
		if _, ok := base[original]; ok {
			base[original] = t
			delete(a.unused, name)
		}
	}
}

// finish refuses an adapter of which a tensor was not merged. Unless sum is nil, it gets all that decides the merge.
func (a *adapter) finish(sum io.Writer) error {
	switch {
	case a == nil:
		return nil
	case len(a.files.tensors) == 0:
		return errors.New(weightfiles.AdapterWeights + " has no tensors: save the adapter again")
	case len(a.unused) > 0:
		return fmt.Errorf("%s: the local engine cannot merge the tensor %s into this model; check base_model_name_or_path, or save the result of peft's merge_and_unload",
			weightfiles.AdapterWeights, slices.Min(slices.Collect(maps.Keys(a.unused))))
	case sum == nil:
		return nil
	}
	_, err := io.Copy(sum, io.MultiReader(a.files.contents[0], strings.NewReader(string(a.scales))))
	return err
}

// update is what an adapter adds to one matrix: scale·B·A.
type update struct {
	b     []float32 // rows × rank
	a     matrix    // transposed: columns × rank
	scale float32
	// magnitudes has the length that DoRA gives each row. It is nil without DoRA.
	magnitudes []float32
	x, y       []float32 // room for a row of B, and for its product with A
}

// updateOf returns the update of the base model's matrix with this name, or nil if it has none.
func (r *reader) updateOf(name string, rows, columns int) *update {
	module := strings.TrimSuffix(name, ".weight")
	if !r.adapter.changes(module) {
		return nil
	}
	rank, scale := r.adapter.rankAndScale(module)
	r.adapter.scales = fmt.Appendln(r.adapter.scales, module, scale)
	u := &update{scale: scale}
	var transposed []float32
	if module == embedModule {
		// peft stores the update of an embedding transposed. Its DoRA is not supported, so that tensor stays unused.
		u.b = transpose(r.ofAdapter(module+".lora_embedding_A", rank, rows), rows)
		transposed = r.ofAdapter(module+".lora_embedding_B", columns, rank)
	} else {
		u.b = r.ofAdapter(module+".lora_B.weight", rows, rank)
		transposed = transpose(r.ofAdapter(module+".lora_A.weight", rank, columns), columns)
		if r.adapter.DoRA {
			u.magnitudes = r.ofAdapter(module+".lora_magnitude_vector", rows)
		}
	}
	if r.err != nil {
		return nil
	}
	u.a = newMatrix(0, columns, rank)
	for column := range columns {
		u.a.setRow(column, transposed[column*rank:][:rank])
	}
	u.x, u.y = make([]float32, stride(rank)), make([]float32, stride(columns))
	return u
}

// ofAdapter returns the values of a tensor of the adapter.
func (r *reader) ofAdapter(name string, shape ...int) []float32 {
	t, ok := r.adapter.take(name)
	switch {
	case r.err != nil:
	case !ok:
		r.err = fmt.Errorf("the adapter lacks the tensor %s: save it again", name)
	case !slices.Equal(t.Shape, shape) || slices.Min(shape) < 1:
		r.err = fmt.Errorf("the adapter's tensor %s has shape %v, but its rank and its base model need %v; check r and base_model_name_or_path in %s", name, t.Shape, shape, weightfiles.AdapterConfig)
	}
	return r.values(r.readable(name, t))
}

func transpose(values []float32, columns int) []float32 {
	out := make([]float32, len(values))
	rows := len(values) / columns
	for i, v := range values {
		out[i%columns*rows+i/columns] = v
	}
	return out
}

// addTo adds the update to row i of the matrix. A nil update changes nothing. The conversions keep the compiler from
// fusing a product with a sum.
func (u *update) addTo(row []float32, i int) {
	if u == nil {
		return
	}
	copy(u.x, u.b[i*u.a.n:][:u.a.n])
	u.a.times(u.y, u.x, 1)
	for k := range row {
		row[k] += float32(u.scale * u.y[k])
	}
	if u.magnitudes == nil {
		return
	}
	squares := 0.0
	for _, v := range row {
		squares += float64(float64(v) * float64(v))
	}
	factor := u.magnitudes[i] / float32(math.Sqrt(squares))
	for k := range row {
		row[k] *= factor
	}
}
