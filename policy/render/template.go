package render

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"focus/internal/fault/suggest"
	"focus/policy"
	"focus/policy/render/internal/jinja"
	"focus/policy/tokenizer"
	"focus/rollout"
)

// Vocabulary is a Tokenizer that lists its added tokens; *tokenizer.Tokenizer is one.
type Vocabulary interface {
	Tokenizer
	Added() []tokenizer.AddedToken
}

// Source is a chat template and its variables.
type Source struct {
	// Text is the template. ForTools is used instead if there are tools and it is not
	// empty.
	Text, ForTools string
	// From is the file, or files, that the template comes from.
	From string
	// Special are the special tokens by their names in templates, such as bos_token.
	Special map[string]string
	// Kwargs are further variables. They take precedence over Special.
	Kwargs map[string]any
	// Now is the time for strftime_now. If it is zero, templates that ask for it are
	// refused.
	Now time.Time
	// Stops are ids that end a turn, in addition to the template's own stop token.
	Stops []rollout.TokenID
	// Tools says how the model is told about the tools. "" means [ToolsByTemplate].
	Tools Tools
}

// Template renders with a Hugging Face chat template.
type Template struct {
	plain, forTools *jinja.Template
	vars            jinja.Vars
	now             time.Time
	enc             Vocabulary
	trust           Trust
	hash, text      string
	keys            []string // the names of the variable with the reasoning
	added           []tokenizer.AddedToken
	turns           turns
	limits          limits
	pictures        pictureForm
	tooling         Tools
	// variables are the names that a request may give other values.
	variables []string
	// schema is given to the template as a key of the system message; see [Template.withSchema]. It may be nil.
	schema jinja.Value
	// local is true if the text after a reply does not depend on the number of earlier
	// turns.
	local bool
	// lastTools saves parsing the same schemas at every turn.
	lastTools *atomic.Pointer[parsedTools]
	// namedMarkers is the result of named. Each fold and each question asks for it again.
	namedMarkers func() (open, closing string)
	// markers and rawForms are found when the first reply needs them.
	markers  func() markers
	rawForms func() rawForms
	// givenStops and eos are those of the [Source].
	givenStops []rollout.TokenID
	eos        string
	// tags is nil unless trust is [TaskTags]. task is set in the template of one task.
	tags     *tagSet
	task     taskTexts
	variants *variants
}

// NewTemplate compiles a template and finds out how it ends a turn.
func NewTemplate(enc Vocabulary, trust Trust, src Source) (*Template, error) {
	t := &Template{enc: enc, trust: trust, now: src.Now, added: enc.Added(), keys: reasoningKeys(src.Text), tooling: src.Tools, text: src.Text + src.ForTools}
	t.lastTools = new(atomic.Pointer[parsedTools])
	t.namedMarkers = sync.OnceValues(t.named)
	t.markers = sync.OnceValue(t.findMarkers)
	t.rawForms = sync.OnceValue(t.findRawForms)
	var err error
	if t.plain, err = jinja.Parse(src.Text); err != nil {
		return nil, fmt.Errorf("chat template: %w", err)
	}
	t.forTools = t.plain
	if src.ForTools != "" {
		if t.forTools, err = jinja.Parse(src.ForTools); err != nil {
			return nil, fmt.Errorf("chat template for tools: %w", err)
		}
	}
	sum := sha256.Sum256([]byte(src.Text + src.ForTools))
	t.hash = hex.EncodeToString(sum[:])
	t.vars = jinja.Vars{"documents": jinja.None}
	for name, token := range src.Special {
		t.vars[name] = jinja.String(token)
	}
	if err := t.checkKwargs(src.Kwargs); err != nil {
		return nil, err
	}
	for name, v := range src.Kwargs {
		data, err := json.Marshal(v)
		if err != nil {
			return nil, fmt.Errorf("chat_template_kwargs: %s: %w", name, err)
		}
		if t.vars[name], err = jinja.Decode(string(data), jinja.Trusted); err != nil {
			return nil, fmt.Errorf("chat_template_kwargs: %s: %w", name, err)
		}
	}
	t.variables = t.findVariables(src.Special)
	t.givenStops, t.eos = src.Stops, src.Special["eos_token"]
	t.variants = &variants{by: map[string]*Template{}}
	if err := t.examine(); err != nil {
		return nil, err
	}
	if trust == TaskTags {
		t.tags = t.findTags()
	}
	return t, nil
}

// examine finds out what the template does with its present variables.
func (t *Template) examine() (err error) {
	t.limits = limits{}
	t.pictures = pictureForm{}
	p := &prober{Template: t}
	p.findLimits()
	if p.asksDate {
		return ErrDate
	}
	if p.limitErr != nil {
		return p.limitErr
	}
	p.findLocality()
	p.findPictureForm()
	t.turns, err = p.findTurns(t.givenStops, t.eos)
	return err
}

// checkKwargs refuses variables that the template never reads. They are misspelled or
// belong to another model.
func (t *Template) checkKwargs(kwargs map[string]any) error {
	reads := append(t.plain.Asks(), t.forTools.Asks()...)
	for _, name := range slices.Sorted(maps.Keys(kwargs)) {
		if !slices.Contains(reads, name) {
			return fmt.Errorf("chat_template_kwargs: the chat template never reads %q%s", name, suggest.Nearest(name, reads))
		}
	}
	return nil
}

// StopIDs returns the template's own stop token and those in [Source].
func (t *Template) StopIDs() []rollout.TokenID { return slices.Clone(t.turns.stops) }

// Hash returns the SHA-256 of the template's text.
func (t *Template) Hash() string { return t.hash }

// render renders messages and, if next is true, the prompt for the next reply.
func (t *Template) render(messages []jinja.Value, tools jinja.Value, next jinja.Bool) (jinja.Output, error) {
	vars := jinja.Vars{"messages": jinja.NewList(t.withSchema(messages)...), "tools": tools, "add_generation_prompt": next}
	maps.Copy(vars, t.vars)
	tmpl := t.plain
	if tools != jinja.None {
		tmpl = t.forTools
	}
	out, err := tmpl.Render(vars, jinja.Options{Now: t.now})
	if e, ok := errors.AsType[*jinja.RuntimeError](err); ok && t.now.IsZero() && strings.Contains(e.Message, "asks for the date") {
		return out, ErrDate
	}
	if err != nil {
		return out, &policy.TemplateError{Err: err}
	}
	return out, nil
}

// ErrDate says that a template asks for the date and there is none.
var ErrDate = errors.New("the chat template writes today's date into the prompt: set date to a fixed one, such as 2026-01-31, so that prompts do not change from day to day")

// encode appends the ids of a part of a rendered text.
func (t *Template) encode(dst []rollout.TokenID, out jinja.Output, from, to int) []rollout.TokenID {
	if from >= to {
		return dst
	}
	var plain []tokenizer.Span
	if t.trust != HFExact {
		for _, s := range out.Content {
			switch {
			case s.End <= from || s.Start >= to:
			case s.Source == fromTask:
				plain = t.tags.appendPlain(plain, out.Text[s.Start:s.End], s.Start-from)
			default:
				plain = append(plain, tokenizer.Span{Start: s.Start - from, End: s.End - from})
			}
		}
	}
	const bytesPerID = 3 // a guess, which saves growing dst many times
	return t.enc.EncodeSpans(slices.Grow(dst, (to-from)/bytesPerID), out.Text[from:to], plain)
}

// Rendered is a conversation as text and as ids.
type Rendered struct {
	Text string            `json:"text"`
	IDs  []rollout.TokenID `json:"ids"`
	// Content are the parts that come from messages and tools. Generation are the parts
	// that the template marks as written by the assistant.
	Content    []Origin `json:"content"`
	Generation []Origin `json:"generation,omitempty"`
}

// Origin is a range of bytes and the index of its message. The index is -1 for tools and
// for text that the template marks.
type Origin struct {
	Start   int `json:"start"`
	End     int `json:"end"`
	Message int `json:"message"`
}

// RenderJSON renders messages and tools in the JSON form of Hugging Face. tools may be
// empty or null. The messages before the first reply count as those of a task.
func (t *Template) RenderJSON(messages, tools json.RawMessage, next bool) (Rendered, error) {
	list, err := jinja.Decode(string(messages), jinja.Trusted)
	if err != nil {
		return Rendered{}, fmt.Errorf("messages: %w", err)
	}
	schemas := jinja.None
	if len(tools) > 0 {
		if schemas, err = jinja.Decode(string(tools), jinja.Trusted); err != nil {
			return Rendered{}, fmt.Errorf("tools: %w", err)
		}
	}
	if _, ok := list.(*jinja.List); !ok {
		return Rendered{}, errors.New("messages: not a list")
	}
	list, schemas = jinja.MarkChat(list, schemas)
	all := make([]jinja.Value, list.(*jinja.List).Len())
	for i := range all {
		all[i] = list.(*jinja.List).At(i)
	}
	out, err := t.render(all, schemas, jinja.Bool(next))
	if err != nil {
		return Rendered{}, err
	}
	r := Rendered{Text: out.Text, IDs: t.encode(nil, openingAsTask(out, all), 0, len(out.Text)), Content: []Origin{}}
	for _, s := range out.Content {
		i, ok := s.Source.Message()
		if !ok {
			i = -1
		}
		r.Content = append(r.Content, Origin{s.Start, s.End, i})
	}
	for _, s := range out.Generation {
		r.Generation = append(r.Generation, Origin{s.Start, s.End, -1})
	}
	return r, nil
}

// openingAsTask returns out with the source [fromTask] for the first messages of the system and the user.
func openingAsTask(out jinja.Output, messages []jinja.Value) jinja.Output {
	end := slices.IndexFunc(messages, func(m jinja.Value) bool {
		role, ok := member(m, "role").(*jinja.Str)
		return !ok || role.Text() != "system" && role.Text() != "user"
	})
	out.Content = slices.Clone(out.Content)
	for k, s := range out.Content {
		if i, ok := s.Source.Message(); ok && (end < 0 || i < end) {
			out.Content[k].Source = fromTask
		}
	}
	return out
}
