package wholejobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"focus/internal/client/hub"
	"focus/policy/render"
)

// DefaultTokenizer is the model whose tokenizer is downloaded if none is named.
const DefaultTokenizer = "Qwen/Qwen3-4B-Instruct-2507"

// ErrTokenizer marks an error in [Config].Tokenizer.
var ErrTokenizer = errors.New("--tokenizer")

// The names of the players.
const (
	focus     = "focus"
	raw       = "raw"
	loop      = "loop"
	verifiers = "verifiers"
	// textOnly is focus with the job of pictures, without them.
	textOnly = "no pictures"
)

// Peers returns the names of the players beside focus.
func Peers() []string { return []string{raw, loop, verifiers} }

// pythonPeer is a module of bench/jobs. The versions of its main packages must be those of NAME.txt.
type pythonPeer struct {
	name, module string
	main         []string
}

func pythonPeers() []pythonPeer {
	return []pythonPeer{
		{loop, "loop", []string{"tokenizers", "aiohttp", "numpy", "orjson", "pyarrow", "uvloop"}},
		{verifiers, "with_verifiers", []string{"verifiers", "renderers", "transformers", "orjson", "uvloop"}},
	}
}

type model struct {
	dir   string
	eos   int
	qwen3 bool
}

func (r *runner) findModel(ctx context.Context) error {
	r.report.Tokenizer = cmp.Or(r.Tokenizer, DefaultTokenizer)
	dir, err := hub.Tokenizer(ctx, r.report.Tokenizer, r.Progress, nil)
	if err != nil && r.Tokenizer == "" {
		r.report.Notes.Add("the tokenizer is the small embedded one; name a real one with --tokenizer (%v)", err)
		r.report.Tokenizer = "embedded"
		dir, err = r.harness.WriteEmbeddedModel()
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrTokenizer, err)
	}
	r.model, err = modelIn(dir)
	return err
}

func modelIn(dir string) (model, error) {
	chat, err := render.Load(dir, render.Options{})
	if err != nil {
		return model{}, fmt.Errorf("%w: %w", ErrTokenizer, err)
	}
	m := model{eos: int(chat.Abilities().StopIDs[0]), qwen3: len(chat.Encode("<|im_start|><tool_response></think>")) == 3}
	m.dir, err = filepath.Abs(dir)
	return m, err
}

// hasPinned is a script that exits with 0 if some packages have the versions in a requirements file.
const hasPinned = `import sys
from importlib.metadata import version
sys.exit(not {f"{name}=={version(name)}" for name in sys.argv[2:]} <= set(open(sys.argv[1]).read().split()))`

func (r *runner) findPeers(ctx context.Context) {
	for _, p := range pythonPeers() {
		if !slices.Contains(r.Peers, p.name) {
			continue
		}
		requirements := filepath.Join(r.harness.Dir, p.name+".txt")
		python := r.PythonThatPasses(ctx, hasPinned, append([]string{requirements}, p.main...)...)
		switch {
		case python == "":
			r.report.Notes.Add("%[1]s is left out. In a clone of focus, run `python3 -m venv venv/%[1]s && venv/%[1]s/bin/pip install -r bench/jobs/%[1]s.txt`, and add --python venv/%[1]s/bin/python", p.name)
		case p.name == verifiers && !r.model.qwen3:
			r.report.Notes.Add("verifiers is left out: it plays with its renderer for Qwen3, so use --tokenizer %s", DefaultTokenizer)
		default:
			r.peerPythons[p.name] = python
		}
	}
}
