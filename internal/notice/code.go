package notice

import (
	"cmp"
	"slices"
)

// Code names a kind of warning.
type Code struct{ name string }

func (c Code) String() string { return c.name }

// MarshalText returns the name.
func (c Code) MarshalText() ([]byte, error) { return []byte(c.name), nil }

// UnmarshalText takes any name, because a later release may have written the run.
func (c *Code) UnmarshalText(name []byte) error {
	c.name = string(name)
	return nil
}

// Minor reports whether the code concerns only the machine or the speed, so that --quiet hides it.
func (c Code) Minor() bool { return catalogue[c.name].minor }

// Entry explains a code. Cause and Cure are whole sentences in Markdown, without links.
type Entry struct {
	Code        Code
	Cause, Cure string
	minor       bool
}

// catalogue has the entries by their names. Only the declarations of the codes write it.
var catalogue = map[string]Entry{}

// define adds a code to the catalogue.
func define(name, cause, cure string) Code {
	return add(Entry{Code: Code{name}, Cause: cause, Cure: cure})
}

// defineMinor adds a code that cannot change a reward or a row.
func defineMinor(name, cause, cure string) Code {
	return add(Entry{Code: Code{name}, Cause: cause, Cure: cure, minor: true})
}

func add(e Entry) Code {
	if _, taken := catalogue[e.Code.name]; taken {
		panic("two codes are called " + e.Code.name)
	}
	catalogue[e.Code.name] = e
	return e.Code
}

// Find returns the entry with a name.
func Find(name string) (Entry, bool) {
	e, ok := catalogue[name]
	return e, ok
}

// Catalogue returns all entries, sorted by name.
func Catalogue() []Entry {
	var all []Entry
	for _, e := range catalogue {
		all = append(all, e)
	}
	slices.SortFunc(all, func(a, b Entry) int { return cmp.Compare(a.Code.name, b.Code.name) })
	return all
}

// Names returns the names of all codes, sorted.
func Names() []string {
	var names []string
	for _, e := range Catalogue() {
		names = append(names, e.Code.name)
	}
	return names
}
