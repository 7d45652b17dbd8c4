package response

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/internal/text/lazyregexp"
	"focus/parser/internal/pyregex"
)

var placeholder = lazyregexp.New(`\{([\pL\pN_]+(?:\.[\pL\pN_]+)*)\}`)

// Path returns the names in a placeholder such as "{content.args}"; nil for any other text.
func Path(text string) []string {
	found := placeholder.FindStringSubmatch(text)
	if found == nil || found[0] != text {
		return nil
	}
	return strings.Split(found[1], ".")
}

// checkTransform returns an error for a transform that would make every tool call fail, so that the model
// is not blamed for it.
func (f *Field) checkTransform() error {
	known := []string{"content"}
	for _, p := range []*pyregex.Pattern{f.Open, f.Close} {
		if p != nil {
			known = append(known, p.Names...)
		}
	}
	if f.Transform == nil {
		if len(known) > 1 {
			return fmt.Errorf("the group %s needs a transform that uses it", known[1])
		}
		return nil
	}
	var shape any
	if err := json.Unmarshal(f.Transform, &shape); err != nil {
		return err
	}
	for _, text := range textsIn(shape) {
		path := Path(text)
		switch {
		case path == nil && placeholder.MatchString(text):
			return fmt.Errorf("transform: %.60q has a placeholder and other text", text)
		case path != nil && !f.TransformEach && !slices.Contains(known, path[0]):
			return fmt.Errorf("transform: %.60q is neither the content nor a named group", text)
		}
	}
	return nil
}

// textsIn returns the strings among the values of decoded JSON.
func textsIn(v any) (texts []string) {
	switch v := v.(type) {
	case string:
		return []string{v}
	case []any:
		for _, item := range v {
			texts = append(texts, textsIn(item)...)
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			texts = append(texts, textsIn(v[key])...)
		}
	}
	return texts
}
