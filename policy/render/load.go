package render

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"focus/internal/config/defaults"
	"focus/internal/text/pyjson"
	"focus/policy/tokenizer"
	"focus/rollout"
)

// Options configure the renderer and tokenizer of a model's folder. The zero value uses
// all defaults.
type Options struct {
	// Template says which chat template is used. auto: the one in the model's folder, or
	// the built-in ChatML if the folder has none. chatml: always the built-in ChatML,
	// with tools as Hermes writes them. Default auto.
	Template string `yaml:"template" default:"auto"`
	// Kwargs are variables that the chat template gets, such as {enable_thinking:
	// false}. The built-in ChatML has none.
	Kwargs map[string]any `yaml:"chat_template_kwargs"`
	// Date is today's date for chat templates that ask for it, in quotes, such as
	// "2026-01-31". Default: none, and the job is refused if the template asks for a
	// date.
	Date string `yaml:"date"`
	// Tokens says whether text from tools and users can become control tokens. task: only tags such as
	// `<think>` in the prompt of a row, and no token that begins or ends a turn. safe: never. hf-exact:
	// always, so that the token ids are the same as those of transformers. Default task.
	Tokens Trust `yaml:"tokens" default:"task"`
	// Tools says how the model learns which tools it has. template: the chat template
	// describes them. text: focus describes them in the first message and sends results
	// as user messages, for chat templates without tools. prompt: the prompts of the
	// tasks describe them. Default template.
	Tools Tools `yaml:"tools" default:"template"`
	// History says what happens when the chat template changes earlier messages, for example when it drops old
	// reasoning. fork: follow the template and start a new training sequence. keep: send the ids as they were sampled.
	// fail: end the rollout. Default fork.
	History History `yaml:"history" default:"fork"`
	// ResponseTemplate describes the model's replies, in the form of `response_template` in transformers. It takes the
	// place of the parser that focus would choose. With {}, no response template is used. Default: that of the
	// tokenizer, if no dialect fits.
	ResponseTemplate map[string]any `yaml:"response_template"`
}

// Validate returns an error that names every invalid option.
func (o Options) Validate() error {
	var errs []error
	bad := func(key, got, want string) {
		errs = append(errs, fmt.Errorf("%s: %q, must be %s", key, got, want))
	}
	if o.Template != "" && o.Template != "auto" && o.Template != "chatml" {
		bad("template", o.Template, "auto or chatml")
	}
	if _, err := o.now(); err != nil {
		bad("date", o.Date, "a date such as 2026-01-31")
	}
	if len(o.Kwargs) > 0 && o.Template == "chatml" {
		errs = append(errs, errors.New("chat_template_kwargs: cannot be used with template chatml"))
	}
	if o.Tokens != "" && o.Tokens != TaskTags && o.Tokens != Safe && o.Tokens != HFExact {
		bad("tokens", string(o.Tokens), "task, safe or hf-exact")
	}
	if o.Tools != "" && o.Tools != ToolsByTemplate && o.Tools != ToolsAsText && o.Tools != ToolsInPrompt {
		bad("tools", string(o.Tools), "template, text or prompt")
	}
	if o.Tools != "" && o.Tools != ToolsByTemplate && o.Template == "chatml" {
		errs = append(errs, errors.New("tools: cannot be used with template chatml, which has its own form"))
	}
	if o.History != "" && o.History != Keep && o.History != Fork && o.History != Fail {
		bad("history", string(o.History), "keep, fork or fail")
	}
	if len(o.ResponseTemplate) > 0 && (o.Template == "chatml" || o.Tools == ToolsAsText) {
		errs = append(errs, errors.New("response_template: cannot be used with template chatml or with tools text, which have their own form"))
	}
	return errors.Join(errs...)
}

// Load returns the Chat for a model's folder. It reads tokenizer.json and, if they exist,
// the chat template, the special tokens in tokenizer_config.json and the stop ids in
// generation_config.json.
func Load(dir string, o Options) (*Chat, error) {
	c, err := LoadFS(os.DirFS(dir), o)
	if err != nil {
		return nil, fmt.Errorf("model folder %s: %w", dir, err)
	}
	return c, nil
}

// LoadFS does the same as Load for a file system.
func LoadFS(fsys fs.FS, o Options) (*Chat, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = defaults.Fill(o)
	tok, err := tokenizer.LoadFS(fsys)
	if err != nil {
		return nil, err
	}
	r, from, err := renderer(fsys, tok, o)
	if err != nil {
		return nil, err
	}
	c, err := NewChat(r, tok, o.History)
	if err != nil {
		return nil, err
	}
	c.response, err = o.responseTemplate(fsys)
	if err != nil {
		return nil, err
	}
	c.postProcessor = newLazyPostProcessor(fsys)
	if c.from = from; from == "" {
		c.warning = "the model's folder has no chat template, so prompts are written in the built-in ChatML, with tool calls in Hermes form; " +
			"put the model's own chat_template.jinja into the folder, or set policy.template to chatml if this form is right"
	}
	return c, nil
}

// now returns the date at noon, so that it is the same day in every time zone.
func (o Options) now() (time.Time, error) {
	if o.Date == "" {
		return time.Time{}, nil
	}
	day, err := time.Parse(time.DateOnly, o.Date)
	return day.Add(12 * time.Hour), err
}

// generationStops returns eos_token_id of generation_config.json, which is an id or a
// list of ids.
func generationStops(fsys fs.FS) ([]rollout.TokenID, error) {
	const name = "generation_config.json"
	data, err := pyjson.ReadFile(fsys, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var config struct {
		EOS json.RawMessage `json:"eos_token_id"`
	}
	if err := json.Unmarshal(data, &config); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if len(config.EOS) == 0 || string(config.EOS) == "null" {
		return nil, nil
	}
	var one rollout.TokenID
	if json.Unmarshal(config.EOS, &one) == nil {
		return []rollout.TokenID{one}, nil
	}
	var many []rollout.TokenID
	if err := json.Unmarshal(config.EOS, &many); err != nil {
		return nil, fmt.Errorf("%s: eos_token_id is neither an id nor a list of ids", name)
	}
	return many, nil
}
