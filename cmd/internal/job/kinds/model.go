package kinds

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"focus/cmd/internal/job"
	"focus/internal/client/hub"
	"focus/internal/client/weightfiles"
	"focus/policy"
	"focus/policy/server"
	"focus/policy/tinylm"
)

func openServer(d job.Deps, c server.Config) (policy.Policy, error) {
	c.Notice = d.Notice
	c.Warnings = d.Warnings
	c.Folder = d.Model.Known()
	p, err := server.Open(d.Context, c)
	if err != nil {
		c.Folder, err = job.ReusedTokenizer(d, err)
		if err != nil {
			return nil, err
		}
		p, err = server.Open(d.Context, c)
	}
	if err != nil {
		return nil, err
	}
	d.Model.Found(job.Model{Folder: p.Folder()})
	return p, nil
}

// openLocal finds the folder of the checkpoint, if the configuration names one, and opens the
// policy.
func openLocal(d job.Deps, c tinylm.PolicyConfig) (_ policy.Policy, err error) {
	if c.Model != "" {
		if c.Folder, err = hub.Checkpoint(d.Context, cmp.Or(d.Model.Known(), c.Model), d.Notice, d.Warnings, RunsLocally(c.Model)); err != nil {
			return nil, fmt.Errorf("model: %w", err)
		}
	}
	d.Model.Found(job.Model{Folder: c.Folder, Weights: true})
	c.FusedArithmetic = true
	return tinylm.NewPolicy(c)
}

// RunsLocally refuses a model that the embedded engine cannot run here, and says how to serve it.
func RunsLocally(model string) hub.Accept {
	return func(folder fs.FS) error {
		err := tinylm.Check(folder)
		if syntaxErr, ok := errors.AsType[*json.SyntaxError](err); ok {
			return fmt.Errorf("%s: %w, at byte %d", model, err, syntaxErr.Offset)
		}
		if errors.Is(err, fs.ErrNotExist) { // a server needs config.json too
			return fmt.Errorf("%s: %w", model, err)
		}
		if err == nil {
			return nil
		}
		if weightfiles.IsAdapter(folder) {
			return fmt.Errorf("the local engine cannot run the adapter %s: %w\nSave the result of peft's merge_and_unload and use that, or start vLLM with --enable-lora and --lora-modules", model, err)
		}
		return fmt.Errorf("the local engine cannot run %s: %w\nStart a server with `%s`, and use {kind: server, url: \"http://127.0.0.1:8000\"}",
			model, err, serverCommand(model))
	}
}

func serverCommand(model string) string {
	name, revision, pinned := strings.Cut(model, "@")
	if _, err := os.Stat(model); err == nil || !pinned {
		return "vllm serve " + shellWord(model)
	}
	return "vllm serve " + shellWord(name) + " --revision " + shellWord(revision)
}

func shellWord(text string) string {
	word, _ := syntax.Quote(text, syntax.LangBash) // it refuses only a null byte, which no path has
	return word
}
