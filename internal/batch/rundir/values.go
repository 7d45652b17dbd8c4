package rundir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"focus/dataset"
)

// valuesName is the file that says whether each tool or step in Python has returned a value which the model can read.
// A run without such code has none.
const valuesName = "values.json"

// ReadValues returns what [WriteValues] has stored with the run in dir.
func ReadValues(dir string) (values map[string]string, err error) {
	path := filepath.Join(dir, valuesName)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return map[string]string{}, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &values); err != nil {
		return nil, fmt.Errorf("%s is damaged; the run needs nothing in it, so delete it: %w", path, err)
	}
	return values, nil
}

// WriteValues stores a complaint by the name of each tool or step, or "" if it has returned a readable value.
func WriteValues(claim *Claim, dir string, values map[string]string) error {
	text, err := json.MarshalIndent(values, "", "  ")
	if err != nil {
		return err
	}
	return dataset.WriteFile(claim, filepath.Join(dir, valuesName), append(text, '\n'))
}
