package rundir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"focus/dataset"
	"focus/internal/fault/notice"
)

// warningsName is the file with the warnings of a run. A run without warnings has none.
const warningsName = "warnings.json"

// ReadWarnings returns the warnings of all processes of the run that f describes. For a release that wrote no file of
// warnings, it returns the texts in run.json, which have no codes.
func ReadWarnings(dir string, f File) ([]notice.Warning, error) {
	text, err := os.ReadFile(filepath.Join(dir, warningsName))
	if errors.Is(err, fs.ErrNotExist) {
		return notice.Code{}.Each(f.Warnings...), nil
	}
	if err != nil {
		return nil, err
	}
	var all []notice.Warning
	if err := json.Unmarshal(text, &all); err != nil {
		return nil, fmt.Errorf("%s is damaged; the run needs nothing in it, so delete it: %w", filepath.Join(dir, warningsName), err)
	}
	return all, nil
}

// WriteWarnings replaces the warnings of a run.
func WriteWarnings(claim *Claim, dir string, all []notice.Warning) error {
	text, err := json.MarshalIndent(append([]notice.Warning{}, all...), "", "  ")
	if err != nil {
		return err
	}
	return dataset.WriteFile(claim, filepath.Join(dir, warningsName), append(text, '\n'))
}
