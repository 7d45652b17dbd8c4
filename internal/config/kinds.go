package config

// Kinds is a [Registry] of any type.
type Kinds interface {
	// Keys returns the configuration of a section, or nil if it has a mistake.
	Keys(Section) any
	// kindOf returns the name of a section's kind, and its configuration without any key.
	kindOf(Section) (name string, defaults any)
	named(Section) Section
	noteOf(Section) any
	setAdvice(func(KindGuess) string)
}

// Keys returns the configuration of a section, or nil if it has a mistake.
func (r *Registry[D, T]) Keys(s Section) any {
	_, c, _ := r.read(s)
	return c
}

// DefaultsOf returns the configuration that the kind of a section has without any key. It is nil if the
// kind is not known.
func DefaultsOf(r Kinds, s Section) any {
	_, defaults := r.kindOf(s)
	return defaults
}

// RegisterNoted is [RegisterDefaults] with a value that the caller keeps with the kind. A kind that replaces it
// does not get the value.
func RegisterNoted[C, D, T any](r *Registry[D, T], name, doc string, note any, defaults C, build func(D, C) (T, error)) {
	RegisterDefaults(r, name, doc, defaults, build)
	k := r.kinds[name]
	k.note = note
	r.kinds[name] = k
}

// NoteOf returns what [RegisterNoted] has stored with the kind of a section, or nil.
func NoteOf(r Kinds, s Section) any { return r.noteOf(s) }

func (r *Registry[D, T]) kindOf(s Section) (string, any) {
	name := r.named(s).Kind
	return name, r.kinds[name].defaults
}

func (r *Registry[D, T]) noteOf(s Section) any { return r.kinds[r.named(s).Kind].note }
