package taskcontent

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
)

// Content has a hash of each part of a task. A hash is 0 if the task lacks that part, or it is not known. Results of
// focus eval store these hashes, so the way to compute them must not change.
type Content [5]uint32

// These are the indexes of a [Content].
const (
	partColumns = iota
	partPrompt
	partRow
	partSeed
	partSystem
)

// Known reports whether anything is known about the task. Nothing is if no rollout of it has begun.
func (c Content) Known() bool { return c != Content{} }

// Equal applies the rules of the package. A task of which nothing is known equals each other one.
func (c Content) Equal(other Content) bool {
	if !c.Known() || !other.Known() {
		return true
	}
	bothHave := func(part int) bool { return c[part] != 0 && other[part] != 0 }
	agree := func(part int) bool { return !bothHave(part) || c[part] == other[part] }
	// Two files can have the same task under other names of columns, so the row decides only where nothing else can.
	needsRow := !bothHave(partColumns) || !bothHave(partPrompt)
	samePrompt := agree(partPrompt) && agree(partSystem)
	return c[partColumns] == other[partColumns] && samePrompt && agree(partSeed) && (!needsRow || agree(partRow))
}

// WithoutPrompt returns what the task was before an environment wrote its opening: the row, the columns and the seed.
// The tasks of one run, or of one command, are compared by it.
func (c Content) WithoutPrompt() Content {
	c[partPrompt] = 0
	c[partSystem] = 0
	return c
}

// WithoutSystem returns the content that the task has without the job's system message, whose text is given.
func (c Content) WithoutSystem(ofJob string) Content {
	if c[partSystem] == hashOfSystem(ofJob) {
		c[partSystem] = hashOfSystem("")
	}
	return c
}

// OfProgram returns the content of a task that an agent program has played. A program words the prompt as it likes, and
// may put a date or a temporary folder into it. So the prompt is left out, unless nothing else describes the task.
func (c Content) OfProgram() Content {
	if c[partRow] != 0 || c[partColumns] != 0 {
		return c.WithoutPrompt()
	}
	return c
}

// MarshalText writes 40 hex digits.
func (c Content) MarshalText() ([]byte, error) {
	raw, err := binary.Append(nil, binary.BigEndian, c)
	return hex.AppendEncode(nil, raw), err
}

// UnmarshalText reads what [Content.MarshalText] has written.
func (c *Content) UnmarshalText(text []byte) error {
	raw, err := hex.DecodeString(string(text))
	if err != nil || len(raw) != binary.Size(c) {
		return fmt.Errorf("the content of a task is %q: want 40 hex digits", text)
	}
	_, err = binary.Decode(raw, binary.BigEndian, c)
	return err
}

// Numbering gives the different tasks of one run the numbers 0, 1, 2 and so on. A Name is what the run calls a task,
// such as its source and id. Plays of the same row or seed are one task, whatever their prompts are.
// The zero value is ready for use.
type Numbering[Name comparable] struct {
	// first has the first task of each name, and later the tasks that have the same name and another content.
	first map[Name]numbered
	later map[named[Name]]int
}

type numbered struct {
	content Content
	number  int
}

type named[Name comparable] struct {
	name    Name
	content Content
}

// Of returns the number of a task, and reports whether it has come before.
func (n *Numbering[Name]) Of(name Name, c Content) (number int, again bool) {
	if n.first == nil {
		n.first = map[Name]numbered{}
		n.later = map[named[Name]]int{}
	}
	c = c.WithoutPrompt()
	next := len(n.first) + len(n.later)
	first, again := n.first[name]
	switch {
	case !again:
		n.first[name] = numbered{c, next}
		return next, false
	case !first.content.Known():
		n.first[name] = numbered{c, first.number}
		return first.number, true
	case first.content.Equal(c):
		return first.number, true
	}
	key := named[Name]{name, c}
	_, again = n.later[key]
	if !again {
		n.later[key] = next
	}
	return n.later[key], again
}
