package response

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"focus/parser/internal/pyregex"
)

// The kinds of content.
const (
	Text     = "text"
	Int      = "int"
	Float    = "float"
	Bool     = "bool"
	JSON     = "json"
	Tags     = "xml-inline"
	Lines    = "kv-lines"
	CallList = "python-call-list"
)

// Content says how the text of a region, or of a value in it, is read.
type Content struct {
	Kind  string `json:"-"`
	Strip bool   `json:"strip"`

	// These are for JSON.
	UnquotedKeys bool       `json:"unquoted_keys"`
	StringDelims [][]string `json:"string_delims"`
	AllowNonJSON bool       `json:"allow_non_json"`

	// These are for Tags. The text of the group ByGroup chooses the content of a value from ByText.
	Tag             *pyregex.Pattern    `json:"-"`
	MergeDuplicates bool                `json:"merge_duplicates"`
	ByGroup         string              `json:"-"`
	ByText          map[string]*Content `json:"-"`

	// These are for Lines.
	LineSep string `json:"line_sep"`
	KVSep   string `json:"kv_sep"`

	// Value reads the values of Tags and Lines. If it is nil, they stay as they are.
	Value *Content `json:"-"`
}

// Trim removes what Python's str.strip removes, unless the template keeps it.
func (c *Content) Trim(text string) string {
	if !c.Strip {
		return text
	}
	return Strip(text)
}

// Strip is Python's str.strip, which also removes the four separators of ASCII.
func Strip(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || 0x1c <= r && r <= 0x1f })
}

// valueParser names a content inside another one.
type valueParser struct {
	Name *string         `json:"name"`
	Args json.RawMessage `json:"args"`
}

func (v *valueParser) load() (*Content, error) {
	switch {
	case v == nil:
		return nil, nil
	case v.Name == nil:
		return loadContent(Text, v.Args)
	}
	return loadContent(*v.Name, v.Args)
}

func loadContent(kind string, args json.RawMessage) (*Content, error) {
	if !slices.Contains([]string{Text, Int, Float, Bool, JSON, Tags, Lines, CallList}, kind) {
		return nil, lacks("the content %.40q", kind)
	}
	var keys struct {
		Content
		TagPattern string       `json:"tag_pattern"`
		Parser     *valueParser `json:"value_parser"`
		By         *struct {
			Group   string                  `json:"group"`
			Parsers map[string]*valueParser `json:"parsers"`
		} `json:"value_parser_by"`
	}
	c := &keys.Content
	*c = Content{Kind: kind, Strip: true, LineSep: "\n", KVSep: ":"}
	if args != nil {
		if err := decode(args, &keys); err != nil {
			return nil, fmt.Errorf("content_args: %w", err)
		}
	}
	isNoPair := func(pair []string) bool { return len(pair) != 2 || slices.Contains(pair, "") }
	if slices.ContainsFunc(c.StringDelims, isNoPair) || c.LineSep == "" || c.KVSep == "" {
		return nil, errors.New("string_delims needs pairs of texts, and no delimiter or separator may be empty")
	}
	var err error
	c.Value, err = keys.Parser.load()
	if err != nil || kind != Tags {
		return c, err
	}
	c.Tag, err = compile("tag_pattern", keys.TagPattern)
	if err != nil {
		return nil, err
	}
	if !slices.Contains(c.Tag.Names, "key") {
		return nil, errors.New("xml-inline needs a tag_pattern with a group named key")
	}
	if keys.By == nil {
		return c, nil
	}
	if !slices.Contains(c.Tag.Names, keys.By.Group) {
		return nil, fmt.Errorf("value_parser_by: tag_pattern has no group %.40q", keys.By.Group)
	}
	c.ByGroup = keys.By.Group
	c.ByText = map[string]*Content{}
	for _, text := range slices.Sorted(maps.Keys(keys.By.Parsers)) {
		c.ByText[text], err = keys.By.Parsers[text].load()
		if err != nil {
			return nil, err
		}
	}
	return c, nil
}
