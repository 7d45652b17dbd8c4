package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"focus/internal/fault/suggest"
)

// KindGuess is a section whose kind is unknown or missing.
type KindGuess struct {
	// Text is what the section has as its kind. It is empty if the section names none.
	Text string
	// Keys has the other keys of the section. A value that is a list or a mapping is empty.
	Keys map[string]string
	// Known has the description of each kind that is registered.
	Known map[string]string
}

// AdviseKinds sets the function that says what to write instead of a wrong kind. If it returns "",
// the registry looks for a misspelling, an address or a program.
func AdviseKinds(r Kinds, advise func(KindGuess) string) { r.setAdvice(advise) }

func (r *Registry[D, T]) setAdvice(advise func(KindGuess) string) { r.advise = advise }

// advice returns the end of an error message, or "".
func (r *Registry[D, T]) advice(text string, section *yaml.Node) string {
	if r.advise == nil {
		return ""
	}
	g := KindGuess{Text: text, Keys: map[string]string{}, Known: map[string]string{}}
	for i := 0; section != nil && i+1 < len(section.Content); i += 2 {
		g.Keys[section.Content[i].Value] = section.Content[i+1].Value
	}
	for name, k := range r.kinds {
		g.Known[name] = k.doc
	}
	if advice := r.advise(g); advice != "" {
		return "; " + advice
	}
	return ""
}

// misspelt returns a question for the end of an error message, or "".
func (r *Registry[D, T]) misspelt(text string) string {
	if kind := suggest.Typo(text, r.Kinds()); kind != "" {
		return fmt.Sprintf("; did you mean %q?", kind)
	}
	return ""
}

// keysOfKind returns a sentence for the end of an error message, or "" for a kind without keys.
func (r *Registry[D, T]) keysOfKind(name string) string {
	keys := names(fieldsOf(reflect.TypeOf(r.kinds[name].defaults)))
	if len(keys) == 0 {
		return ""
	}
	slices.Sort(keys)
	return fmt.Sprintf(". The keys of %s are: %s", name, strings.Join(slices.Compact(keys), ", "))
}

// KeyGuess is a key that is unknown, or whose value is not the mapping or the text that it takes.
type KeyGuess struct {
	// Path is the key with dots, and Value its text. A list or a mapping has no text.
	Path, Value string
	// Known says that the key exists, and only its value has the wrong form.
	Known bool
	// Below has the innermost keys of a value that is a mapping.
	Below []KeyGuess
}

// advised adds the advice of [Document.Advise] to a problem.
func (d *Document) advised(err error) error {
	p, ok := asProblem(err)
	unknown := strings.HasPrefix(p.Text, unknownKey)
	wrongForm := strings.Contains(p.Text, " is not a mapping") || strings.HasSuffix(p.Text, quoteIt)
	if !ok || d.Advise == nil || !unknown && !wrongForm {
		return err
	}
	g := KeyGuess{Path: p.Path, Known: !unknown}
	if n := item(d.root, keysOf(p.Path)...); n != nil {
		g.Value = n.Value
		g.Below = innermost(p.Path, n)
	}
	advice := d.Advise(g)
	if advice == "" {
		return err
	}
	if unknown {
		p.Text = unknownKey // the advice replaces a suggestion by spelling
	}
	p.Text = strings.TrimSuffix(p.Text, quoteIt) + "; " + advice
	return p
}

func innermost(path string, n *yaml.Node) (out []KeyGuess) {
	for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		at, value := join(path, n.Content[i].Value), n.Content[i+1]
		if value.Kind == yaml.MappingNode {
			out = append(out, innermost(at, value)...)
		} else {
			out = append(out, KeyGuess{Path: at, Value: value.Value})
		}
	}
	return out
}

// nearKey returns the end of the message about an unknown key of a struct.
func nearKey(key string, fields []field) string {
	outer, inner, dotted := strings.Cut(key, ".")
	if _, known := find(fields, outer); dotted && known {
		return fmt.Sprintf("; only --set takes dots, so write %s: {%s: …}", outer, inner)
	}
	return suggest.Nearest(key, names(fields))
}
