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

// These are the kinds of content that a field of a response template can have.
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

// Content says how the text of a reply's region, or of one value in it, is parsed: as text, a number,
// JSON or another form.
type Content struct {
	Kind  string `json:"-"`
	Strip bool   `json:"strip"`

	// UnquotedKeys, StringDelims and AllowNonJSON relax the syntax of content of the kind JSON.
	UnquotedKeys bool       `json:"unquoted_keys"`
	StringDelims [][]string `json:"string_delims"`
	AllowNonJSON bool       `json:"allow_non_json"`

	// Tag and the fields after it apply to content of the kind Tags. Tag matches one key with its value. The text of
	// its group ByGroup chooses from ByText how that value is parsed.
	Tag             *pyregex.Pattern    `json:"-"`
	MergeDuplicates bool                `json:"merge_duplicates"`
	ByGroup         string              `json:"-"`
	ByText          map[string]*Content `json:"-"`

	// LineSep separates the lines, and KVSep a key from its value, in content of the kind Lines.
	LineSep string `json:"line_sep"`
	KVSep   string `json:"kv_sep"`

	// Value says how the values in content of the kinds Tags and Lines are parsed. If it is nil, they stay strings.
	Value *Content `json:"-"`
}

// Trim removes the white space around a text as Python's str.strip does, unless the response template
// sets strip to false.
func (c *Content) Trim(text string) string {
	if !c.Strip {
		return text
	}
	return Strip(text)
}

// Strip removes the white space around a text as Python's str.strip does. That includes the four
// separator characters of ASCII.
func Strip(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || 0x1c <= r && r <= 0x1f })
}

// valueParser is the key value_parser of a response template. It says how the values inside a content are parsed.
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
