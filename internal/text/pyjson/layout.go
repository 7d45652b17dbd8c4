package pyjson

// These are the default separators of json.dumps.
const (
	// ItemSeparator stands between two items of a list or an object.
	ItemSeparator = ", "
	// IndentedItemSeparator takes its place when a line break follows.
	IndentedItemSeparator = ","
	// KeySeparator stands between a key and its value.
	KeySeparator = ": "
)

// Indenter gives the line breaks of json.dumps with the argument indent. An empty list or object gets none,
// so its writer must not call the Indenter for it.
type Indenter struct {
	// Unit is the indentation of one level. If it is empty, there are still line breaks.
	Unit string
	// newline is a line break with the present indentation.
	newline []byte
}

// Open returns what follows an opening bracket. Like all results, it is valid until the next call.
func (in *Indenter) Open() []byte {
	if in.newline == nil {
		in.newline = []byte{'\n'}
	}
	in.newline = append(in.newline, in.Unit...)
	return in.newline
}

// Next returns what follows the separator between two items.
func (in *Indenter) Next() []byte { return in.newline }

// Close returns what stands before a closing bracket.
func (in *Indenter) Close() []byte {
	in.newline = in.newline[:len(in.newline)-len(in.Unit)]
	return in.newline
}
