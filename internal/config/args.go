package config

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"focus/internal/text/lazyregexp"
	"focus/internal/text/pyjson"
)

// argsKey is the key whose values go to the user's own code, which must get them as they were written.
const argsKey = "args"

// keepArgs prepares the values of each key `args` below n. A date stays the text that it was, and a number that JSON
// lacks is refused.
func keepArgs(path string, n *yaml.Node) error {
	var errs []error
	for i, inner := range n.Content {
		switch {
		case n.Kind != yaml.MappingNode:
			errs = append(errs, keepArgs(path, inner))
		case i%2 == 0:
		case n.Content[i-1].Value == argsKey:
			errs = append(errs, keepValues(join(path, argsKey), inner))
		default:
			errs = append(errs, keepArgs(join(path, n.Content[i-1].Value), inner))
		}
	}
	return errors.Join(errs...)
}

func keepValues(path string, n *yaml.Node) error {
	if n.Alias != nil {
		return keepValues(path, n.Alias)
	}
	if n.Tag == "!!timestamp" {
		n.Tag = "!!str"
	}
	var number float64
	if n.Tag == "!!float" && n.Decode(&number) == nil && (math.IsInf(number, 0) || math.IsNaN(number)) {
		return Problem{path, n.Line, show(n) + ` is not a finite number: write a large one, or the text "inf"`}
	}
	var errs []error
	for _, inner := range n.Content {
		errs = append(errs, keepValues(path, inner))
	}
	return errors.Join(errs...)
}

// withExactArgs changes a decoded job so that 1.0 in `args` stays a float in JSON. Elsewhere 1.0 and 1 are the same job.
func withExactArgs(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for key, inner := range v {
			if key == argsKey {
				v[key] = pyjson.KeepFloats(inner)
			} else {
				withExactArgs(inner)
			}
		}
	case []any:
		for _, inner := range v {
			withExactArgs(inner)
		}
	}
	return v
}

// quotedDate matches a text in JSON that may be a date of YAML.
var quotedDate = lazyregexp.New(`"\d{4}-\d\d?-\d\d?[^"]*"`)

// HasSameDates reports whether two JSON values of a key in `args` differ only in how they spell their dates. A job
// that a release up to 0.8.0 has stored has "2024-01-01T00:00:00Z" for 2024-01-01.
func HasSameDates(key, a, b string) bool {
	inOneSpelling := func(quoted string) string {
		var moment time.Time
		if yaml.Unmarshal([]byte(strings.Trim(quoted, `"`)), &moment) != nil {
			return quoted
		}
		return strconv.Quote(moment.Format(time.RFC3339Nano))
	}
	return strings.Contains(key, "."+argsKey+".") &&
		quotedDate.ReplaceAllStringFunc(a, inOneSpelling) == quotedDate.ReplaceAllStringFunc(b, inOneSpelling)
}
