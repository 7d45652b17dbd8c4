package config

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"focus/internal/text/yamltext"
)

// Set overrides one value: "agent.max_steps=4". The value is read as YAML. An item of a list is
// named by its position, from 0: "mix.0.weight=2" or "mix[0].weight=2". "mix.0=null" removes
// an item that is a mapping.
func (d *Document) Set(assignment string) error {
	keys, value, err := parseAssignment(assignment)
	if err != nil {
		return err
	}
	d.text += "\n" + assignment
	at, parent := d.root, d.root
	for i, key := range keys {
		parent = at
		at, err = enter(at, key)
		if err != nil {
			return fmt.Errorf("--set %s: %s %w", assignment, strings.Join(keys[:i], "."), err)
		}
	}
	removesItem := parent.Kind == yaml.SequenceNode && at.Kind != yaml.ScalarNode && value.Tag == "!!null"
	if removesItem {
		parent.Content = slices.DeleteFunc(parent.Content, func(n *yaml.Node) bool { return n == at })
		return nil
	}
	*at = *value
	return nil
}

func parseAssignment(assignment string) (keys []string, value *yaml.Node, err error) {
	path, text, ok := strings.Cut(assignment, "=")
	if !ok || path == "" {
		return nil, nil, fmt.Errorf("--set %s: want key.path=value", assignment)
	}
	node, err := yamltext.Parse([]byte(text))
	if errors.Is(err, yamltext.ErrSeveral) {
		return nil, nil, fmt.Errorf("--set %s: the value has a line `---`, or text after its end: put all of it in quotes", assignment)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("--set %s: the value is not YAML: %s", assignment, strings.TrimPrefix(err.Error(), "yaml: "))
	}
	value = &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null", LineComment: strings.TrimSpace(text)} // as in color=#fff
	if len(node.Content) > 0 {
		value = node.Content[0]
	}
	removeLines(value)
	if err := checkLimits(value); err != nil {
		return nil, nil, fmt.Errorf("--set %s: %w", path, err)
	}
	return keysOf(path), value, nil
}

func keysOf(path string) []string {
	return strings.Split(strings.NewReplacer("[", ".", "]", "").Replace(path), ".")
}

// enter returns the value of a key, to be changed. It adds the key to a mapping that does not have it.
func enter(n *yaml.Node, key string) (*yaml.Node, error) {
	if n.Kind == yaml.AliasNode {
		*n = *copyOf(n.Alias) // the anchor keeps its value
	}
	_, notNumber := strconv.Atoi(key)
	// `tasks: a.jsonl` with --set tasks.count=3 needs the long form. tasks.0 names an item of a list of paths instead.
	isText := n.Kind == yaml.ScalarNode && n.Tag == "!!str"
	if isText || isListOfTexts(n) && notNumber != nil {
		lengthen(n)
	}
	switch next := item(n, key); {
	case next != nil:
		return next, nil
	case n.Kind == yaml.SequenceNode:
		return nil, fmt.Errorf("is not a mapping but a list of %d: name an item by its position, from 0", len(n.Content))
	case n.Kind != yaml.MappingNode:
		return nil, errors.New("is not a mapping")
	}
	next := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map"}
	n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: key}, next)
	return next, nil
}

func copyOf(n *yaml.Node) *yaml.Node {
	out := *n
	out.Content = slices.Clone(n.Content)
	for i, c := range out.Content {
		out.Content[i] = copyOf(c)
	}
	return &out
}

// item returns the value at a path of keys and positions below n, or nil.
func item(n *yaml.Node, keys ...string) *yaml.Node {
	switch {
	case n == nil || len(keys) == 0:
		return n
	case n.Kind == yaml.AliasNode:
		return item(n.Alias, keys...)
	case n.Kind == yaml.MappingNode:
		return item(child(n, keys[0]), keys[1:]...)
	}
	if i, err := strconv.Atoi(keys[0]); err == nil && i >= 0 && i < len(n.Content) {
		return item(n.Content[i], keys[1:]...)
	}
	return nil
}

// Overridden reports whether the value of a key comes from [Document.Set], however that was written.
func (d *Document) Overridden(path string) bool {
	n := item(d.root, keysOf(path)...)
	return n != nil && n.Line == 0
}

// Adopt makes the overrides so far a part of the file, for [Document.Overridden].
func (d *Document) Adopt() { giveLines(d.root) }

// giveLines gives each value a line number, as if it were from the file.
func giveLines(n *yaml.Node) {
	n.Line = max(1, n.Line)
	for _, c := range n.Content {
		giveLines(c)
	}
}

// Keeping rewrites an assignment of a short form to a section, such as "tasks=test.jsonl", so that it
// sets the key short and keeps the section's other keys, except those in drop. It returns any other
// assignment as it is.
func (d *Document) Keeping(assignment, section, short string, drop ...string) string {
	keys, value, err := parseAssignment(assignment)
	if err != nil || keys[len(keys)-1] != section || value.Tag != "!!str" && !isListOfTexts(value) {
		return assignment
	}
	var kept map[string]any
	if old := item(d.root, keys...); old == nil || old.Decode(&kept) != nil || kept == nil {
		kept = map[string]any{} // the section was missing, or in its short form
	}
	for _, key := range append(drop, "kind") { // see shortTag
		delete(kept, key)
	}
	var plain any
	if value.Decode(&plain) != nil {
		return assignment
	}
	kept[short] = plain
	// In the style of a block, the YAML library cannot read all texts that it writes, such as a tab before a line break.
	text, err := yaml.Marshal(struct {
		Section map[string]any `yaml:"section,flow"`
	}{kept})
	if err != nil {
		return assignment
	}
	return strings.Join(keys, ".") + "=" + strings.TrimPrefix(string(text), "section: ")
}

// removeLines removes the line numbers of a value that is not from the file.
func removeLines(n *yaml.Node) {
	n.Line = 0
	for _, c := range n.Content {
		removeLines(c)
	}
}
