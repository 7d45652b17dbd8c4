package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/spf13/cobra"
	"github.com/tidwall/gjson"

	"focus/cmd/internal/cli/view"
	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/client/hub"
	"focus/policy/tinylm"
	"focus/policy/tokenizer"
)

// tokenizerOf returns the tokenizer of a run, or nil if this machine does not have it. model is the flag
// --tokenizer, which must name the right one.
func tokenizerOf(c *cobra.Command, run *dataset.Run, model string) (*tokenizer.Tokenizer, error) {
	md, err := run.Metadata()
	if err != nil {
		return nil, err
	}
	if model == "" {
		return findTokenizer(md.TokenizerSHA256, run.Dir), nil
	}
	tok, err := namedTokenizer(c, model)
	if err != nil {
		return nil, err
	}
	if tok.Hash() != md.TokenizerSHA256 {
		return nil, errors.New("--tokenizer " + model + ": this is not the tokenizer that the run was made with")
	}
	return tok, nil
}

// namedTokenizer loads the tokenizer of the flag --tokenizer. It may download it.
func namedTokenizer(c *cobra.Command, model string) (*tokenizer.Tokenizer, error) {
	folder, err := hub.Tokenizer(c.Context(), model, c.ErrOrStderr(), nil)
	if err != nil {
		return nil, fmt.Errorf("--tokenizer: %w", err)
	}
	tok, err := loadTokenizer(folder)
	if err != nil {
		return nil, fmt.Errorf("--tokenizer: %w", err)
	}
	return tok, nil
}

// findTokenizer returns the tokenizer with a hash, if it is the embedded one or one of the runs names it.
// Otherwise it returns nil. It downloads nothing.
func findTokenizer(hash string, runs ...string) *tokenizer.Tokenizer {
	if hash == "" {
		return nil
	}
	folders := []string{""}
	for _, dir := range runs {
		if about, err := rundir.Read(dir); err == nil && about.Policy.TokenizerHash == hash {
			folders = append(folders, modelFolders(dir, about)...)
		}
	}
	for _, folder := range folders {
		// A name proves nothing, because another model may have been saved under it since.
		if tok, err := loadTokenizer(folder); err == nil && tok.Hash() == hash {
			return tok
		}
	}
	return nil
}

// modelFolders returns the folders that may have the tokenizer of the run in dir.
func modelFolders(dir string, about rundir.File) (folders []string) {
	names := []string{gjson.GetBytes(about.Config, "policy.tokenizer").String(), about.Policy.Weights.Root, about.Policy.Model}
	for _, name := range slices.Compact(names) {
		if name == "" {
			continue
		}
		folders = append(folders, hub.LocalTokenizers(name)...)
		if filepath.IsAbs(name) {
			continue
		}
		// The run does not store where its job was started, but that is mostly a folder above it.
		at, err := filepath.Abs(dir)
		for err == nil && at != filepath.Dir(at) {
			at = filepath.Dir(at)
			folders = append(folders, hub.LocalTokenizers(filepath.Join(at, name))...)
		}
	}
	return folders
}

// loadTokenizer reads the tokenizer in a folder, or that of the embedded model.
func loadTokenizer(folder string) (*tokenizer.Tokenizer, error) {
	if folder == "" {
		return tokenizer.LoadFS(tinylm.Bundled())
	}
	return tokenizer.LoadFS(os.DirFS(folder))
}

// viewTokenizers gives the viewer the tokenizers of its runs. It looks for one when a page needs it, because a
// run can begin after the viewer. It is safe for concurrent use.
type viewTokenizers struct {
	runs  []string
	mu    sync.Mutex
	known []*tokenizer.Tokenizer
}

// add loads the tokenizer of the flag --tokenizer, and names the runs that it does not fit. Call it before
// the viewer starts.
func (v *viewTokenizers) add(c *cobra.Command, model string) error {
	if model == "" {
		return nil
	}
	tok, err := namedTokenizer(c, model)
	if err != nil {
		return err
	}
	v.known = append(v.known, tok)
	for _, dir := range view.Folders(v.runs) {
		if about, err := rundir.Read(dir); err == nil && about.Policy.TokenizerHash != tok.Hash() {
			c.PrintErrf("--tokenizer %s is not used for %s, which was not made with it\n", model, dir)
		}
	}
	return nil
}

func (v *viewTokenizers) byHash(hash string) view.Tokenizer {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, tok := range v.known {
		if tok.Hash() == hash {
			return tok
		}
	}
	tok := findTokenizer(hash, view.Folders(v.runs)...)
	if tok == nil {
		return nil
	}
	v.known = append(v.known, tok)
	return tok
}
