package server

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"focus/internal/hub"
	"focus/policy/internal/dialect"
	"focus/policy/render"
	"focus/policy/tinylm"
)

// Open loads the tokenizer and returns a policy; call [Policy.Probe] next. It asks the servers only
// if the configuration names no tokenizer.
func Open(ctx context.Context, cfg Config) (*Policy, error) {
	p, err := New(cfg, nil)
	if err != nil {
		return nil, err
	}
	if err := p.loadTokenizer(ctx); err != nil {
		_ = p.Close() // it cannot fail
		return nil, err
	}
	p.findPictureMark()
	return p, nil
}

func (p *Policy) loadTokenizer(ctx context.Context) (err error) {
	c := &p.cfg
	if c.Folder == "" && c.Tokenizer == "" {
		c.Tokenizer, c.Folder, err = p.servedTokenizer(ctx)
		if err != nil {
			return err
		}
	}
	if c.Tokenizer == dialect.Embedded {
		p.vocabulary = vocabulary(tinylm.Bundled())
		p.experts = expertShape(tinylm.Bundled())
		p.Chat, err = render.LoadFS(tinylm.Bundled(), c.Render)
		return err
	}
	if c.Folder == "" {
		c.Folder, err = hub.Tokenizer(ctx, c.Tokenizer, c.Notice)
		if err != nil {
			return fmt.Errorf("tokenizer: %w", err)
		}
	}
	p.Chat, err = render.Load(c.Folder, c.Render)
	if err != nil {
		return fmt.Errorf("tokenizer: %w", err)
	}
	p.vocabulary = vocabulary(os.DirFS(c.Folder))
	p.experts = expertShape(os.DirFS(c.Folder))
	return nil
}

// servedTokenizer finds the tokenizer of the model that the first server with an answer names.
func (p *Policy) servedTokenizer(ctx context.Context) (name, folder string, err error) {
	for _, r := range p.all() {
		b := p.newProbe(r)
		if identifyErr := b.step(ctx, b.identify); identifyErr != nil {
			err = cmp.Or(err, p.withAddress(r, identifyErr))
			continue
		}
		var why error
		for _, name := range slices.Compact(slices.DeleteFunc(b.id.Sources, func(s string) bool { return s == "" || s == "." })) {
			if name == dialect.Embedded {
				return name, "", nil
			}
			folder, err := hub.Tokenizer(ctx, name, p.cfg.Notice)
			if err == nil {
				_, err = os.Stat(filepath.Join(folder, "tokenizer.json"))
			}
			if err == nil {
				return name, folder, nil
			}
			why = cmp.Or(why, err)
		}
		return "", "", fmt.Errorf("tokenizer: server %s has the model %q, whose tokenizer was not found (%w); set tokenizer to its folder or its name on Hugging Face", r.conn.Name, b.Model, why)
	}
	return "", "", err
}
