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

// GobEncode lets workers send codes.
func (c Code) GobEncode() ([]byte, error) { return c.MarshalText() }

// GobDecode reads what [Code.GobEncode] writes.
func (c *Code) GobDecode(name []byte) error { return c.UnmarshalText(name) }

// Entry explains a code. Cause and Cure are whole sentences in Markdown, without links.
type Entry struct {
	Code        Code
	Cause, Cure string
	limit       int
}

// catalogue has the entries by their names. Only the declarations of the codes write it.
var catalogue = map[string]Entry{}

// usualLimit bounds the warnings of a code. A task set can have thousands of rows with the same fault.
const usualLimit = 50

// define adds a code to the catalogue.
func define(name, cause, cure string) Code {
	if _, taken := catalogue[name]; taken {
		panic("two codes are called " + name)
	}
	catalogue[name] = Entry{Code: Code{name}, Cause: cause, Cure: cure}
	return Code{name}
}

// atMost gives a code that was just defined another limit.
func (c Code) atMost(limit int) Code {
	e := catalogue[c.name]
	e.limit = limit
	catalogue[c.name] = e
	return c
}

// limit returns how many warnings of the code a channel passes on.
func (c Code) limit() int { return cmp.Or(catalogue[c.name].limit, usualLimit) }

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
