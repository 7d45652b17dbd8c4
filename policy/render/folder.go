package render

import (
	"crypto/sha256"
	"encoding/hex"
	"io/fs"

	"focus/policy/tokenizer"
	"focus/rollout"
)

// handWritten is the SHA-256 of the chat template of the embedded model. ChatML gives the
// same ids.
const handWritten = "4f6f31fed01d03cdb566d71728bde18bf15cecc67e6bcf35f4bc5e57430ae355"

// renderer returns the renderer for a model's folder and the file of its chat template;
// see [Chat.TemplateFile].
func renderer(fsys fs.FS, tok *tokenizer.Tokenizer, o Options) (Renderer, string, error) {
	if o.Template == "chatml" {
		stops, err := generationStops(fsys)
		if err != nil {
			return nil, "", err
		}
		c, err := NewChatML(tok, o.Tokens, stops...)
		return c, "the built-in ChatML", err
	}
	src, err := o.source(fsys)
	if err != nil {
		return nil, "", err
	}
	if src.From == "" {
		c, err := builtinChatML(tok, o, src.Stops)
		return c, "", err
	}
	sum := sha256.Sum256([]byte(src.Text + src.ForTools))
	if hash := hex.EncodeToString(sum[:]); hash == handWritten && len(o.Kwargs) == 0 && (o.Tools == "" || o.Tools == ToolsByTemplate) {
		c, err := NewChatML(tok, o.Tokens, src.Stops...)
		if err != nil {
			return nil, "", err
		}
		c.mute, c.hash = true, hash
		return c, src.From, nil
	}
	t, err := NewTemplate(tok, o.Tokens, src)
	if err != nil {
		return nil, "", err
	}
	return t, src.From, nil
}

// source returns the chat template in a model's folder, with these options.
func (o Options) source(fsys fs.FS) (Source, error) {
	src, err := readSource(fsys)
	if err != nil {
		return src, err
	}
	if src.Stops, err = generationStops(fsys); err != nil {
		return src, err
	}
	src.Kwargs, src.Tools = o.Kwargs, o.Tools
	src.Now, err = o.now()
	return src, err
}

// builtinChatML returns ChatML for a folder without a chat template.
func builtinChatML(tok *tokenizer.Tokenizer, o Options, stops []rollout.TokenID) (*ChatML, error) {
	switch {
	case len(o.Kwargs) > 0:
		return nil, &NoTemplateError{"chat_template_kwargs needs one"}
	case o.Tools != "" && o.Tools != ToolsByTemplate:
		return nil, &NoTemplateError{"the built-in ChatML is used, and it writes tools in its own form; remove the key tools"}
	}
	c, err := NewChatML(tok, o.Tokens, stops...)
	if err != nil {
		return nil, &NoTemplateError{"the tokenizer has no ChatML tokens, so the built-in ChatML cannot be used"}
	}
	return c, nil
}

// LoadTemplate returns the renderer for the chat template in a model's folder.
func LoadTemplate(fsys fs.FS, o Options) (*Template, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	tok, err := tokenizer.LoadFS(fsys)
	if err != nil {
		return nil, err
	}
	src, err := o.source(fsys)
	if err != nil {
		return nil, err
	}
	if src.From == "" {
		return nil, &NoTemplateError{"prompts cannot be rendered without one"}
	}
	return NewTemplate(tok, o.Tokens, src)
}
