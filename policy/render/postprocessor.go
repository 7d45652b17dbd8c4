package render

import (
	"fmt"
	"io/fs"
	"sync"

	"focus/rollout"
)

// postProcessor is the part of tokenizer.json that puts ids such as BOS around a text. If a folder has that file,
// transformers 5.19.0 ignores add_bos_token of tokenizer_config.json (tokenization_utils_base.py).
type postProcessor struct {
	Type       string
	Processors []postProcessor
	// Single has the pieces around one text. A piece without a special token is the text.
	Single        []struct{ SpecialToken *struct{ ID string } }
	SpecialTokens map[string]struct{ IDs []rollout.TokenID } `json:"special_tokens"`
}

// readPostProcessor returns a function that reads the file at its first call. Few jobs have a prompt without a
// chat template, and the file is large.
func readPostProcessor(fsys fs.FS) func() (postProcessor, error) {
	return sync.OnceValues(func() (postProcessor, error) {
		var file struct {
			PostProcessor postProcessor `json:"post_processor"`
		}
		const name = "tokenizer.json"
		if _, err := fs.Stat(fsys, name); err != nil {
			return file.PostProcessor, err
		}
		err := readJSON(fsys, name, &file)
		return file.PostProcessor, err
	})
}

// encodePrompt implements [policy.Abilities.EncodePrompt].
func (c *Chat) encodePrompt(text string) ([]rollout.TokenID, error) {
	ids := c.Encode(text)
	if c.postProcessor == nil {
		return ids, nil
	}
	p, err := c.postProcessor()
	if err != nil {
		return nil, err
	}
	return p.apply(ids)
}

// apply returns the ids of a text with those that belong around it.
func (p postProcessor) apply(ids []rollout.TokenID) (out []rollout.TokenID, err error) {
	switch p.Type {
	case "", "ByteLevel": // ByteLevel changes only the offsets of tokens
		return ids, nil
	case "Sequence":
		for _, inner := range p.Processors {
			ids, err = inner.apply(ids)
			if err != nil {
				return nil, err
			}
		}
		return ids, nil
	case "TemplateProcessing":
		for _, piece := range p.Single {
			if piece.SpecialToken == nil {
				out = append(out, ids...)
				continue
			}
			out = append(out, p.SpecialTokens[piece.SpecialToken.ID].IDs...)
		}
		return out, nil
	}
	return nil, fmt.Errorf("tokenizer.json has a post_processor of the type %.40q, which focus cannot apply", p.Type)
}
