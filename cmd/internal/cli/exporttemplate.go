package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"
	"github.com/tidwall/gjson"

	"focus/cmd/internal/cli/export"
	"focus/internal/batch/rundir"
	"focus/internal/client/hub"
	"focus/internal/turn/finetune"
	"focus/policy/render"
	"focus/policy/tinylm"
)

// withTemplate returns the choice with the chat template that has made the prompts of a run. A run with a chat API or
// with the built-in ChatML has none.
func (o exportOptions) withTemplate(c *cobra.Command, dir string, about rundir.File) (export.Choice, error) {
	chat, err := o.chatOf(c, dir, about)
	if err != nil {
		return o.Choice, err
	}
	if chat == nil {
		tools := renderOptionsOf(about).Tools
		o.Missing = export.MissingTemplate{HidesTools: tools == render.ToolsAsText || tools == render.ToolsInPrompt, JoinsUserTo: about.Policy.JoinsUserTo}
		return o.Choice, nil
	}
	can := chat.Abilities()
	if can.WithVariables == nil {
		return o.Choice, nil
	}
	variant, err := can.WithVariables(nil)
	o.Template, _ = variant.Template.(finetune.Template)
	o.Text = chat.Text
	return o.Choice, err
}

// chatOf loads the tokenizer and the chat template of a run. It returns nil if this machine lacks them.
func (o exportOptions) chatOf(c *cobra.Command, dir string, about rundir.File) (*render.Chat, error) {
	if o.model != "" {
		folder, err := hub.Tokenizer(c.Context(), o.model, c.ErrOrStderr(), nil)
		if err != nil {
			return nil, fmt.Errorf("--tokenizer: %w", err)
		}
		chat, err := loadChat(os.DirFS(folder), about)
		if err != nil {
			return nil, fmt.Errorf("--tokenizer %s: %w. To train another model, write --keep-messages in its place", o.model, err)
		}
		return chat, nil
	}
	if about.Policy.TemplateHash == "" {
		return nil, nil
	}
	folders := []fs.FS{tinylm.Bundled()}
	for _, folder := range modelFolders(dir, about) {
		folders = append(folders, os.DirFS(folder))
	}
	for _, folder := range folders {
		if chat, err := loadChat(folder, about); err == nil {
			return chat, nil
		}
	}
	c.PrintErrln("The chat template of the run is not on this machine, so the messages are not adapted to it. Name the model with --tokenizer.")
	return nil, nil
}

func loadChat(folder fs.FS, about rundir.File) (*render.Chat, error) {
	chat, err := render.LoadFS(folder, renderOptionsOf(about))
	if err != nil {
		return nil, err
	}
	if chat.TokenizerHash() != about.Policy.TokenizerHash || chat.TemplateHash() != about.Policy.TemplateHash {
		return nil, errors.New("the run was made with another tokenizer or chat template")
	}
	return chat, nil
}

// renderOptionsOf returns those options of a run that decide the text of its prompts.
func renderOptionsOf(about rundir.File) render.Options {
	keys := gjson.GetBytes(about.Config, "policy")
	o := render.Options{Template: keys.Get("template").Str, Date: keys.Get("date").Str, Tools: render.Tools(keys.Get("tools").Str), Kwargs: map[string]any{}}
	for name, value := range keys.Get("chat_template_kwargs").Map() {
		o.Kwargs[name] = json.RawMessage(value.Raw)
	}
	return o
}
