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

// lazyPostProcessor reads tokenizer.json at the first call of get. Few jobs have a prompt without a chat template,
// and the file is large. A [Chat] points to it, because a field of a function type would forbid == on Chat.
type lazyPostProcessor struct {
	get func() (postProcessor, error)
}

func newLazyPostProcessor(fsys fs.FS) *lazyPostProcessor {
	read := func() (postProcessor, error) { return readPostProcessor(fsys) }
	return &lazyPostProcessor{get: sync.OnceValues(read)}
}

func readPostProcessor(fsys fs.FS) (postProcessor, error) {
	const name = "tokenizer.json"
	if _, err := fs.Stat(fsys, name); err != nil {
		return postProcessor{}, err
	}
	var file struct {
		PostProcessor postProcessor `json:"post_processor"`
	}
	err := readJSON(fsys, name, &file)
	return file.PostProcessor, err
}

// encodePrompt implements [policy.Abilities.EncodePrompt].
func (c *Chat) encodePrompt(text string) ([]rollout.TokenID, error) {
	ids := c.Encode(text)
	if c.postProcessor == nil {
		return ids, nil
	}
	p, err := c.postProcessor.get()
	if err != nil {
		return nil, err
	}
	return p.apply(ids)
}

// apply returns the ids of a text with the special tokens, such as BOS, that the post-processor puts around it.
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
