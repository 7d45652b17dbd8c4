package config

import "cmp"

// Kinds is a [Registry] of any type.
type Kinds interface {
	// Keys returns the configuration of a section, or nil if it has a mistake.
	Keys(Section) any
	// kindOf returns the first name of a section's kind, and its configuration without any key.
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

// RegisterSecondName lets a section write name for the registered kind first. Jobs that differ only in this have
// the same [Meaning].
func RegisterSecondName[D, T any](r *Registry[D, T], name, doc, first string) {
	k := r.kinds[first]
	k.doc, k.sameAs = doc, first
	r.kinds[name] = k
}

// SameKind reports whether two sections have the same kind, under any of its names.
func SameKind(r Kinds, a, b Section) bool {
	kindOfA, _ := r.kindOf(a)
	kindOfB, _ := r.kindOf(b)
	return kindOfA == kindOfB
}

func (r *Registry[D, T]) kindOf(s Section) (string, any) {
	name := r.named(s).Kind
	k := r.kinds[name]
	return cmp.Or(k.sameAs, name), k.defaults
}

func (r *Registry[D, T]) noteOf(s Section) any { return r.kinds[r.named(s).Kind].note }
