package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"focus/internal/batch/trial"
	"focus/internal/text/pyjson"
	"focus/parser"
	"focus/policy"
	"focus/policy/render"
	"focus/policy/tokenizer"
	"focus/rollout"
)

// Options for Examine. The zero value chooses everything automatically.
type Options struct {
	// Render has the keys of a job file for the chat template and the tokenizer.
	Render render.Options
	// Parser reads the replies. The zero value chooses the one that fits the chat template.
	Parser parser.Dialect
}

// exampleDate is the date for chat templates that ask for one.
const exampleDate = "2026-01-31"

// Examine tests a model's folder. If the model cannot be used with the tools of its chat template,
// Examine tries the other ways to describe tools. An error means that the folder cannot be read.
func Examine(ctx context.Context, dir fs.FS, o Options) (Report, error) {
	r, err := examine(ctx, dir, &o)
	if err != nil || r.Plays() || o.Render.Tools != "" || r.Template == "" {
		return r, err
	}
	last := r
	for _, o.Render.Tools = range []render.Tools{render.ToolsInPrompt, render.ToolsAsText} {
		if o.Render.Tools == render.ToolsInPrompt {
			// prompt is only better than text if the chat template has its own format for calls.
			if chat, err := render.LoadFS(dir, o.Render); err != nil || chat.PlainTools() {
				continue
			}
		}
		other, err := examine(ctx, dir, &o)
		if err != nil {
			return other, err
		}
		if other.Plays() {
			k := slices.IndexFunc(other.Settings, func(s Setting) bool { return s.Key == "tools" })
			other.Settings[k].Why = "For tasks with tools. Without this setting: " + r.FirstProblem()
			return other, nil
		}
		other.Settings = r.Settings // the other settings do not help
		last = other
	}
	return last, nil
}

// examine tests the folder with these options. It sets the date if the chat template asks for
// one.
func examine(ctx context.Context, dir fs.FS, o *Options) (Report, error) {
	family, errConfig := modelType(dir)
	r := Report{Family: family}
	chat, err := render.LoadFS(dir, o.Render)
	if errors.Is(err, render.ErrDate) {
		o.Render.Date = exampleDate
		chat, err = render.LoadFS(dir, o.Render)
	}
	if err != nil {
		return r, err
	}
	r.Settings = settings(o.Render)
	if r.Template = chat.TemplateFile(); r.Template == "" {
		r.Settings = append(r.Settings, Setting{"template", "chatml", "The folder has no chat template."})
	}
	tok, err := tokenizer.LoadFS(dir)
	if err != nil {
		return r, err
	}
	for _, id := range chat.StopIDs() {
		r.Stops = append(r.Stops, tok.Decode([]rollout.TokenID{id}))
	}
	r.Notes, r.Warnings = chat.Limits(), chat.Warnings()
	if errConfig != nil {
		r.Warnings = append(r.Warnings, "config.json cannot be read: "+errConfig.Error())
	}
	model, err := r.prepare(chat, *o)
	if err != nil {
		r.Problem = err.Error()
		return r, nil
	}
	if own, err := parser.Detect(chat); o.Parser.New != nil && (err != nil || own.Name != o.Parser.Name) {
		r.Settings = append(r.Settings, Setting{"parser", "{kind: " + o.Parser.Name + "}", "Without this setting, another parser or none is chosen."})
	}
	model.Added = tok.Added()
	played := model.Play(ctx)
	for _, token := range played.RefusedTokens {
		r.Notes = append(r.Notes, "The chat template refuses a message that contains "+token+", so such a rollout ends with `template_refused`.")
	}
	r.Games = played.Games
	if r.Plays() {
		r.Rewrites = played.Rewrites
	} else {
		r.Problem = unknownMarkers(chat, tok)
	}
	return r, ctx.Err()
}

// settings returns the options that are not the default, as keys of a job file.
func settings(o render.Options) []Setting {
	var out []Setting
	add := func(key, value, standard, why string) {
		if value != "" && value != standard {
			out = append(out, Setting{key, value, why})
		}
	}
	add("template", o.Template, "auto", "The folder's own chat template is not used.")
	if kwargs, err := json.Marshal(o.Kwargs); err == nil && len(o.Kwargs) > 0 {
		add("chat_template_kwargs", string(kwargs), "", "The chat template gets these variables.")
	}
	add("date", o.Date, "", "The chat template writes today's date into the prompt. A fixed date keeps prompts the same from one day to the next.")
	trust := "Text in messages can become control tokens, as in transformers."
	if o.Tokens == render.Safe {
		trust = "Tags in the prompt of a task are plain text."
	}
	add("tokens", string(o.Tokens), string(render.TaskTags), trust)
	add("tools", string(o.Tools), string(render.ToolsByTemplate), "This is how the model learns which tools it has.")
	add("history", string(o.History), string(render.Fork), "This is done if the chat template changes earlier messages.")
	return out
}

// prepare chooses the parser and renders a first prompt with tools.
func (r *Report) prepare(chat *render.Chat, o Options) (*trial.Model, error) {
	prompt, err := chat.Prepare([]rollout.Message{rollout.User("What is an owl?")}, []rollout.ToolSchema{policy.LookUp})
	if err != nil {
		return nil, err
	}
	dialect, err := r.chooseParser(chat, o)
	if err == nil {
		dialect, err = parser.Fit(dialect, chat)
	}
	if err != nil {
		return nil, err
	}
	model := &trial.Model{Chat: chat, Parser: dialect, Trust: o.Render.Tokens}
	// Find out early whether the chat template can write a tool call.
	if err := model.WriteCall(); err != nil {
		return nil, err
	}
	r.Reasoning = "The model opens its reasoning itself, if it reasons."
	if text, _ := chat.Decode(prompt.Tokens.Slice()); parser.Thinks(dialect, text) {
		r.Reasoning = "The prompt opens the reasoning of every reply."
	}
	return model, nil
}

// chooseParser returns the parser in the options, or the one that fits the chat template.
func (r *Report) chooseParser(chat *render.Chat, o Options) (parser.Parser, error) {
	d := o.Parser
	if d.New == nil {
		var err error
		if d, err = parser.Detect(chat); err != nil {
			return nil, err
		}
	}
	r.Dialect = d.Name
	return d.New(), nil
}

// modelType returns model_type of config.json. It is empty for the folder of a tokenizer, which has no such file.
func modelType(dir fs.FS) (string, error) {
	var config struct {
		Type string `json:"model_type"`
	}
	data, err := pyjson.ReadFile(dir, "config.json")
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err == nil {
		err = json.Unmarshal(data, &config)
	}
	return config.Type, err
}

// marker matches most control tokens.
var marker = regexp.MustCompile(`<[|｜][^|｜<>\s]+[|｜]>`)

// unknownMarkers names markers of the chat template that the tokenizer does not know. It is empty
// if there are none.
func unknownMarkers(chat *render.Chat, tok *tokenizer.Tokenizer) string {
	w, err := chat.Sample([]rollout.Message{rollout.User("What is an owl?"), rollout.Assistant("A bird.")}, nil)
	if err != nil {
		return ""
	}
	var unknown []string
	for _, m := range marker.FindAllString(w.Prompt+w.Text+w.End, -1) {
		if _, ok := tok.ID(m); !ok && !slices.Contains(unknown, m) {
			unknown = append(unknown, m)
		}
	}
	if len(unknown) == 0 {
		return ""
	}
	return "the chat template and the tokenizer are from different models: the tokenizer has no token " + strings.Join(unknown, ", ")
}
