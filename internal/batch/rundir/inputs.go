package rundir

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"focus/dataset"
)

// inputsName is the file with a hash of each data file that the user's code has read, by its path. A run without such
// files has none.
const inputsName = "inputs.json"

// largestHashed is the size in bytes above which the size and the time of a file stand for its content, because a
// reward can read the weights of a model.
const largestHashed = 64 << 20

// AddInputs stores the hashes of data files with the run in dir. A file that it knows keeps its first hash.
func AddInputs(claim *Claim, dir string, paths []string) error {
	if len(paths) == 0 {
		return nil
	}
	sums, err := readInputs(dir)
	if err != nil {
		return err
	}
	for _, path := range paths {
		path = nearby(path)
		if sums[path] == "" {
			sums[path] = sumOfInput(path)
		}
	}
	maps.DeleteFunc(sums, func(_, sum string) bool { return sum == "" })
	text, err := json.MarshalIndent(sums, "", "  ")
	if err != nil || len(sums) == 0 {
		return err
	}
	return dataset.WriteFile(claim, filepath.Join(dir, inputsName), append(text, '\n'))
}

// ChangedInput returns a data file that has changed since the code of the run in dir read it, or "". A file that is
// gone does not count, because the run may have been copied to another machine.
func ChangedInput(dir string) (string, error) {
	sums, err := readInputs(dir)
	for _, path := range slices.Sorted(maps.Keys(sums)) {
		if now := sumOfInput(path); now != "" && now != sums[path] {
			return path, nil
		}
	}
	return "", err
}

func readInputs(dir string) (map[string]string, error) {
	sums := map[string]string{}
	path := filepath.Join(dir, inputsName)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return sums, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &sums); err != nil || sums == nil {
		return nil, fmt.Errorf("%s is damaged; the run needs nothing in it, so delete it", path)
	}
	return sums, nil
}

// nearby returns a path below the working directory as a relative one, so that a project can be moved with its runs.
func nearby(path string) string {
	here, _ := os.Getwd() // without it, the path stays absolute
	if below, err := filepath.Rel(here, path); err == nil && filepath.IsLocal(below) {
		return below
	}
	return path
}

// sumOfInput returns a text that changes with the content of a file. It is empty if the file cannot be read.
func sumOfInput(path string) string {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return ""
	}
	if info.Size() > largestHashed {
		return fmt.Sprintf("%d bytes at %d", info.Size(), info.ModTime().UnixNano())
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return ""
	}
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}
