package checkpoint

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/tidwall/gjson"
)

const headFile = "tied-head.safetensors"

// LacksHead reports whether the output head is tied to the embeddings and is not in the files. transformers saves every
// tied model in this way. vLLM then keeps its old head, and reports success.
func (c *Checkpoint) LacksHead() bool {
	return c.has(embeddings) && !c.has(head) && c.tied()
}

// tied reports whether the model's output head shares its weights with the embeddings. It reads the outer configuration
// first, as transformers and vLLM do: text_config of Qwen3-VL-MoE says true for a model with a head of its own. A
// missing key counts as true, because transformers 4 left out that value.
func (c *Checkpoint) tied() bool {
	const key = "tie_word_embeddings"
	value := c.config.Get(key)
	if value.Type == gjson.Null {
		value = c.textSetting(key)
	}
	return value.Type != gjson.False
}

// headName returns the name under which vLLM loads the output head of this model. A model whose tensors are all under
// language_model gets that prefix, because vLLM does not know the plain lm_head.weight for every such model. In vLLM
// 0.32, InternVL and Kimi-VL lack it.
func (c *Checkpoint) headName() string {
	if strings.HasPrefix(c.tensors[embeddings].name, "language_model.") {
		return "language_model." + head
	}
	return head
}

// WithHead returns a new folder with links to the weights and a copy of the embeddings as the
// output head. It lies inside the checkpoint, where the servers can read. The caller removes it.
func (c *Checkpoint) WithHead() (string, error) {
	folder, err := os.MkdirTemp(c.Folder, "with-head-")
	if err == nil {
		err = errors.Join(os.Chmod(folder, 0o755), c.writeHead(filepath.Join(folder, headFile)), c.writeIndex(folder))
		for _, name := range append([]string{"config.json"}, c.files...) {
			err = errors.Join(err, os.Symlink(filepath.Join("..", name), filepath.Join(folder, name)))
		}
	}
	if err != nil {
		return "", fmt.Errorf("checkpoint %s has tied embeddings and no %s, so vLLM would keep its old output head; make the folder writable, or save a copy of the embeddings under that name: %w",
			c.Folder, c.headName(), errors.Join(err, os.RemoveAll(folder)))
	}
	return folder, nil
}

func (c *Checkpoint) writeIndex(folder string) error {
	files := map[string]string{c.headName(): headFile}
	for _, t := range c.tensors {
		files[t.name] = filepath.Base(t.file)
	}
	index, err := json.Marshal(map[string]any{"weight_map": files})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, "model.safetensors.index.json"), index, 0o644)
}

func (c *Checkpoint) writeHead(path string) (err error) {
	t := c.tensors[embeddings]
	t.Offsets = [2]int64{0, t.size()}
	header, err := json.Marshal(map[string]tensor{c.headName(): t})
	if err != nil {
		return err
	}
	for len(header)%8 != 0 {
		header = append(header, ' ')
	}
	from, err := os.Open(t.file)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	to, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = to.Write(append(binary.LittleEndian.AppendUint64(nil, uint64(len(header))), header...))
	if err == nil {
		_, err = io.CopyN(to, io.NewSectionReader(from, t.start, t.size()), t.size())
	}
	return errors.Join(err, to.Close())
}
