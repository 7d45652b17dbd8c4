package notice

import (
	"cmp"
	"slices"
)

// Code names a kind of warning. It is a struct, so that no text passes for a code. The field is exported because
// workers send only such fields to their owner.
type Code struct{ Name string }

func (c Code) String() string { return c.Name }

// MarshalText returns the name.
func (c Code) MarshalText() ([]byte, error) { return []byte(c.Name), nil }

// UnmarshalText takes any name, because a later release may have written the run.
func (c *Code) UnmarshalText(name []byte) error {
	c.Name = string(name)
	return nil
}

// Entry explains a code. Cause and Cure are whole sentences in Markdown, without links.
type Entry struct {
	Code        Code
	Cause, Cure string
	// Stops says that the cause makes rows wrong, so the default action is [Error].
	Stops bool
	limit int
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
	e := catalogue[c.Name]
	e.limit = limit
	catalogue[c.Name] = e
	return c
}

// stops makes a code that was just defined a refusal: it stops each job whose rules do not name it.
func (c Code) stops() Code {
	e := catalogue[c.Name]
	e.Stops = true
	catalogue[c.Name] = e
	return c
}

// limit returns how many warnings of the code a channel passes on.
func (c Code) limit() int { return cmp.Or(catalogue[c.Name].limit, usualLimit) }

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
	slices.SortFunc(all, func(a, b Entry) int { return cmp.Compare(a.Code.Name, b.Code.Name) })
	return all
}

// Names returns the names of all codes, sorted.
func Names() []string {
	var names []string
	for _, e := range Catalogue() {
		names = append(names, e.Code.Name)
	}
	return names
}
