package config

import (
	"cmp"
	"slices"

	"go.yaml.in/yaml/v3"
)

// Text is a text value of a document.
type Text struct {
	// Key has no positions in lists: "reward.path". A kind has the key of its section,
	// because `reward: score.py` is short for it.
	Key string
	// Kind is the `kind` of the mapping that has the key. It can be empty.
	Kind string
	// Index is the position of the value if it is in a list, and 0 otherwise.
	Index int
	// InList says that the value is an item of a list.
	InList bool
	// Overridden says that the value comes from [Document.Set].
	Overridden bool
	Value      string
}

// Rewrite replaces each text value by what change returns.
func (d *Document) Rewrite(change func(Text) string) { d.root = rewritten(d.root, Text{}, change) }

// rewritten returns n, or a copy if a text in it changes: an alias can show n under another key too.
func rewritten(n *yaml.Node, at Text, change func(Text) string) *yaml.Node {
	old := cmp.Or(n.Alias, n)
	out := *old
	out.Content = slices.Clone(old.Content)
	switch old.Kind {
	case yaml.ScalarNode:
		at.Value = old.Value
		at.Overridden = old.Line == 0
		if old.Tag == "!!str" {
			out.Value = change(at)
		}
	case yaml.SequenceNode:
		for i, item := range old.Content {
			at.Index = i
			at.InList = true
			out.Content[i] = rewritten(item, at, change)
		}
	case yaml.MappingNode:
		kind := cmp.Or(child(old, "kind"), &yaml.Node{}).Value
		for pair := range slices.Chunk(out.Content, 2) {
			inner := Text{Key: at.Key, Kind: kind}
			if key := pair[0].Value; key != "kind" {
				inner.Key = join(at.Key, key)
			}
			pair[1] = rewritten(pair[1], inner, change)
		}
	}
	if out.Value == old.Value && slices.Equal(out.Content, old.Content) {
		return n
	}
	return &out
}
