package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"focus/agent"
	contexts "focus/context"
	"focus/internal/pyjson"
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
	g, err := r.prepare(chat, *o)
	if err != nil {
		r.Problem = err.Error()
		return r, nil
	}
	if own, err := parser.Detect(chat); o.Parser.New != nil && (err != nil || own.Name != o.Parser.Name) {
		r.Settings = append(r.Settings, Setting{"parser", "{kind: " + o.Parser.Name + "}", "Without this setting, another parser or none is chosen."})
	}
	g.tokens(tok, r.Stops)
	for _, token := range g.dropRefusedTokens() {
		r.Notes = append(r.Notes, "The chat template refuses a message that contains "+token+", so such a rollout ends with `template_refused`.")
	}
	r.Games = g.play(ctx)
	if r.Plays() {
		r.Rewrites = g.rewrites
		for i := range r.Rewrites {
			r.Rewrites[i].Plain = r.Rewrites[i].Plain && g.reasons
		}
	} else {
		r.Problem = g.unknownMarkers(tok)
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
func (r *Report) prepare(chat *render.Chat, o Options) (*game, error) {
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
	g := &game{chat: chat, dialect: dialect, trust: o.Render.Tokens}
	// Find out early whether the chat template can write a tool call.
	if _, _, err := g.actor(nil).text(says("", "", call("owl")).Message, ""); err != nil {
		return nil, err
	}
	r.Reasoning = "The model opens its reasoning itself, if it reasons."
	if parser.Thinks(dialect, g.text(prompt.Tokens.Slice())) {
		r.Reasoning = "The prompt opens the reasoning of every reply."
	}
	return g, nil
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

// controlText returns a text with the added tokens of the tokenizer: first those that the chat
// template writes, and then others.
func controlText(tok *tokenizer.Tokenizer, writes func(marker string) bool) string {
	var used, others []string
	for _, a := range tok.Added() {
		if writes(a.Content) {
			used = append(used, a.Content)
		} else {
			others = append(others, a.Content)
		}
	}
	// Some vocabularies have thousands of unused ones.
	used = append(used, others[:min(len(others), 64)]...)
	return "word " + strings.Join(used, " word ") + " word"
}

// game plays scripts with one model.
type game struct {
	chat    *render.Chat
	dialect parser.Parser
	evil    string
	trust   render.Trust
	control map[rollout.TokenID]bool
	// stops removes stop tokens from a text, and markers removes all added tokens.
	stops, markers *strings.Replacer
	// added has the texts of the added tokens.
	added []string
	// ended has the finished rollouts, which rows writes.
	ended []rollout.State
	// leaks describes prompts in which text of a tool became control tokens.
	leaks []string
	// reasons says that the parser found reasoning in a reply.
	reasons bool
	// rewrites has the kinds of message after which earlier messages were changed.
	rewrites []Rewrite
}

// tokens prepares the texts of special tokens for the checks.
func (g *game) tokens(tok *tokenizer.Tokenizer, stops []string) {
	g.evil, g.control = controlText(tok, g.chat.Writes), map[rollout.TokenID]bool{}
	var ends, all []string
	for _, s := range stops {
		ends = append(ends, s, "")
	}
	for _, a := range tok.Added() {
		g.control[a.ID] = a.Special
		all = append(all, a.Content, "")
		g.added = append(g.added, a.Content)
	}
	g.stops, g.markers = strings.NewReplacer(ends...), strings.NewReplacer(all...)
}

// dropRefusedTokens removes the tokens from the tool result of the scripts that the chat template refuses in any
// message, and returns them. DeepSeek-V4.1 does that with its token for pictures.
func (g *game) dropRefusedTokens() (refused []string) {
	refuses := func(text string) bool {
		_, err := g.chat.Prepare([]rollout.Message{rollout.User(text)}, []rollout.ToolSchema{policy.LookUp})
		return err != nil
	}
	if !refuses(g.evil) {
		return nil
	}
	for _, token := range g.added {
		if strings.Contains(g.evil, token) && refuses("word "+token) {
			g.evil = strings.ReplaceAll(g.evil, token, "")
			refused = append(refused, token)
		}
	}
	return refused
}

func (g *game) play(ctx context.Context) []Game {
	parallel := g.parallel()
	var out []Game
	for _, s := range scripts(parallel) {
		out = append(out, g.one(ctx, s))
	}
	// The first script has one answer with reasoning. A job also reads one without it before it starts.
	if bad := g.actor(nil).model().Check(); bad != nil && len(out[0].Problems) == 0 {
		out[0].Problems = []string{bad.String()}
	}
	out = append(out, g.controlTokens(), g.cuts(ctx, parallel))
	out = append(out, g.considered(ctx)...)
	if len(g.ended) > 0 {
		out = append(out, g.rows())
	}
	return out
}

// parallel reports whether the model can write two tool calls in one reply.
func (g *game) parallel() bool {
	a := g.actor(nil)
	text, _, err := a.text(says("", "", call("owl"), call("missing")).Message, "")
	return err == nil && strings.Contains(text, "owl") && strings.Contains(text, "missing")
}

func (g *game) actor(lines []line) *actor {
	return &actor{Chat: g.chat, dialect: g.dialect, tools: []rollout.ToolSchema{policy.LookUp}, lines: lines}
}

// start starts the rollout of a script.
func (g *game) start(ctx context.Context, s script) (*actor, *agent.Agent, rollout.State, error) {
	allowance, manager := 0, contexts.Manager(contexts.AppendOnly{})
	if s.compacts {
		allowance = 2
		var err error
		if manager, err = forgetful(); err != nil {
			return nil, nil, rollout.State{}, err
		}
	}
	environment, err := newDesk(g.evil, allowance, s.rejects)
	if err != nil {
		return nil, nil, rollout.State{}, err
	}
	who := g.actor(s.lines)
	ag, err := agent.New(agent.Config{Policy: who, Env: environment, Parser: g.dialect, Context: manager, MaxSteps: s.steps, MaxTokens: 1 << 20, MaxParseFailures: -1})
	if err != nil {
		return nil, nil, rollout.State{}, err
	}
	state, err := ag.Start(ctx, rollout.Task{ID: rollout.TaskID(fmt.Sprintf("%s %d", s.name, len(g.ended)))}, "0")
	return who, ag, state, err
}

// one plays a script and checks each step.
func (g *game) one(ctx context.Context, s script) Game {
	out := Game{Name: s.name}
	problem := func(format string, args ...any) { out.Problems = append(out.Problems, fmt.Sprintf(format, args...)) }
	who, ag, state, err := g.start(ctx, s)
	if err != nil {
		problem("%v", err)
		return out
	}
	// Most later problems are only consequences of the first one.
	for !state.Done() && len(out.Problems) == 0 {
		next, err := ag.Advance(ctx, state)
		if err != nil {
			problem("%v", err)
			return out
		}
		if n := len(who.said); next.Len() > state.Len() && n > 0 {
			g.checkReply(who.said[n-1], reply(next), problem)
			g.checkPrompt(state, who.sent[n-1], problem)
			out.compare(g, next, who.sent[n-1])
			g.reasons = g.reasons || reply(next).Reasoning != ""
			g.recordRewrite(state, next, who.sent[n-1])
		}
		state = next
	}
	if len(out.Problems) > 0 {
		out.Problems = out.Problems[:1]
		return out
	}
	if state.Reason() != rollout.StopAnswered {
		why := state.Reason().Sentence()
		if state.Failure != nil {
			why += " " + state.Failure.Detail
		}
		problem("the conversation ended early: %s", why)
	}
	g.ended = append(g.ended, state)
	g.checkControls(ctx, s, who.sent)
	return out
}

// reply returns the last message of the policy.
func reply(s rollout.State) rollout.Message {
	for i := s.Messages.Len() - 1; i >= 0; i-- {
		if m := s.Messages.At(i); m.Role == rollout.RoleAssistant {
			return m
		}
	}
	return rollout.Message{}
}
