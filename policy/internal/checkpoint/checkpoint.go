package checkpoint

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tidwall/gjson"

	"focus/internal/client/weightfiles"
	"focus/internal/text/pyjson"
)

// Checkpoint is a complete folder of model weights in the format of Hugging Face.
type Checkpoint struct {
	// Folder is absolute, because a server has its own working directory.
	Folder string
	// Adapter says that the folder holds a LoRA adapter.
	Adapter bool
	// Bytes is the size of the weights.
	Bytes int64

	config  gjson.Result
	files   []string
	tensors map[string]tensor // the keys are the results of plainName
}

// Open reads the configuration and the tensor headers of a checkpoint. It refuses a folder that is missing or not
// completely written.
func Open(folder string) (*Checkpoint, error) {
	c := &Checkpoint{tensors: map[string]tensor{}}
	if err := c.read(folder); err != nil {
		return nil, fmt.Errorf("checkpoint %s: %w", folder, err)
	}
	return c, nil
}

func (c *Checkpoint) read(folder string) (err error) {
	if info, err := os.Stat(folder); errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() {
		return errors.New("there is no such folder; give the one that save_pretrained wrote")
	}
	c.Folder, err = filepath.Abs(folder)
	if err != nil {
		return err
	}
	c.config, err = readJSON(folder, "adapter_config.json")
	if errors.Is(err, fs.ErrNotExist) {
		c.config, err = readJSON(folder, "config.json")
	} else {
		c.Adapter = true
	}
	if err != nil {
		return err
	}
	c.files, err = c.shards()
	if err != nil {
		return err
	}
	for _, name := range c.files {
		if err := c.readHeader(name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// shards returns the names of the files with weights.
func (c *Checkpoint) shards() ([]string, error) {
	if c.Adapter {
		return []string{"adapter_model.safetensors"}, nil
	}
	return weightfiles.Indexed(os.DirFS(c.Folder))
}

func readJSON(folder, name string) (gjson.Result, error) {
	text, err := pyjson.ReadFile(os.DirFS(folder), name)
	if err == nil && !gjson.ValidBytes(text) {
		err = fmt.Errorf("%s is not valid JSON", name)
	}
	return gjson.ParseBytes(text), err
}
