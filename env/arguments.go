package env

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
	"golang.org/x/text/language"
	"golang.org/x/text/message"

	"focus/rollout"
)

const (
	// maxArguments is the most bytes of arguments that one call may have.
	maxArguments = 1 << 16
	// maxExponent limits numbers, because the schema library turns them into
	// exact rationals: 1e999999999 would fill the memory.
	maxExponent = 400
)

// argumentCheck holds a tool's compiled parameter schema. The zero value accepts any object.
type argumentCheck struct{ schema *jsonschema.Schema }

func compileParameters(s rollout.ToolSchema) (argumentCheck, error) {
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(s.Parameters))
	if err != nil {
		return argumentCheck{}, fmt.Errorf("tool %q: read parameters: %w", s.Name, err)
	}
	allowNull(doc)
	c := jsonschema.NewCompiler()
	c.UseLoader(noLoader{})
	var foreign atomic.Bool
	c.UseRegexpEngine(func(pattern string) (jsonschema.Regexp, error) {
		r, err := regexp.Compile(pattern)
		if err != nil && otherDialect(err) {
			foreign.Store(true)
			return regexp.Compile("")
		}
		return r, err
	})
	const at = "tool:///parameters"
	if err := c.AddResource(at, doc); err != nil {
		return argumentCheck{}, fmt.Errorf("tool %q: add parameters: %w", s.Name, err)
	}
	schema, err := c.Compile(at)
	if err != nil {
		return argumentCheck{}, fmt.Errorf("tool %q: compile parameters: %w", s.Name, err)
	}
	if foreign.Load() && exclusive.Match(s.Parameters) {
		return compileParameters(rollout.ToolSchema{Name: s.Name, Parameters: json.RawMessage(`{}`)})
	}
	return argumentCheck{schema}, nil
}

// otherDialect reports whether a pattern may be valid in JavaScript or Python, as one with a lookahead
// is. Such a pattern accepts every text here, and the tool checks it.
func otherDialect(err error) bool {
	e, ok := errors.AsType[*syntax.Error](err)
	return ok && e.Code != syntax.ErrMissingParen && e.Code != syntax.ErrUnexpectedParen
}

// exclusive matches the keywords under which a pattern that accepts every text would refuse valid
// arguments. The tool then checks the whole schema.
var exclusive = regexp.MustCompile(`"(not|oneOf|if|patternProperties|maxContains)"\s*:`)

// allowNull makes every schema with `nullable: true` accept null. The keyword is that of OpenAPI, and
// transformers writes it for an optional argument.
func allowNull(v any) {
	switch v := v.(type) {
	case []any:
		for _, x := range v {
			allowNull(x)
		}
	case map[string]any:
		for _, x := range v {
			allowNull(x)
		}
		if v["nullable"] != true {
			return
		}
		others := map[string]any{}
		for _, key := range []string{"type", "enum", "const", "$ref", "anyOf", "oneOf", "allOf", "not", "if", "then", "else"} {
			if x, ok := v[key]; ok {
				others[key] = x
				delete(v, key)
			}
		}
		v["if"], v["else"] = map[string]any{"type": "null"}, others
	}
}

// noLoader prevents a schema from reading files or the network.
type noLoader struct{}

func (noLoader) Load(url string) (any, error) {
	return nil, fmt.Errorf("reference to %s is outside the schema", url)
}

// problem says what is wrong with raw; it is empty when raw is valid. The same
// raw always gives the same text.
func (c argumentCheck) problem(raw json.RawMessage) string {
	if len(raw) > maxArguments {
		return fmt.Sprintf("arguments are over %d bytes", maxArguments)
	}
	v, err := jsonschema.UnmarshalJSON(bytes.NewReader(raw))
	if err != nil {
		return "arguments are not JSON"
	}
	if _, ok := v.(map[string]any); !ok {
		return "arguments must be an object"
	}
	if !numbersInRange(v) {
		return "a number is out of range"
	}
	if c.schema == nil {
		return ""
	}
	if err := c.schema.Validate(v); err != nil {
		return validationProblem(err)
	}
	return ""
}

// numbersInRange reports whether every number in v fits into a float64 or int64
// field.
func numbersInRange(v any) bool {
	switch v := v.(type) {
	case json.Number:
		f, err := strconv.ParseFloat(v.String(), 64)
		return err == nil && !math.IsInf(f, 0) && smallExponent(v.String())
	case []any:
		return !slices.ContainsFunc(v, func(x any) bool { return !numbersInRange(x) })
	case map[string]any:
		for _, x := range v {
			if !numbersInRange(x) {
				return false
			}
		}
	}
	return true
}

// smallExponent also refuses 1e-999999999 and 0e999999999, which parse to 0.
func smallExponent(s string) bool {
	i := strings.IndexAny(s, "eE")
	if i < 0 {
		return len(s) <= maxExponent
	}
	e, err := strconv.Atoi(strings.TrimPrefix(s[i+1:], "+"))
	return err == nil && e >= -maxExponent && e <= maxExponent && i <= maxExponent
}

// validationProblem describes up to three mistakes. They are sorted, because the
// library finds them in random order and observations must be deterministic.
func validationProblem(err error) string {
	ve, ok := errors.AsType[*jsonschema.ValidationError](err)
	if !ok {
		return "arguments do not fit"
	}
	printer := message.NewPrinter(language.English)
	var found []string
	var walk func(*jsonschema.ValidationError)
	walk = func(e *jsonschema.ValidationError) {
		if len(e.Causes) == 0 {
			if extra, ok := e.ErrorKind.(*kind.AdditionalProperties); ok {
				slices.Sort(extra.Properties)
			}
			text := e.ErrorKind.LocalizedString(printer)
			if at := strings.Join(e.InstanceLocation, "."); at != "" {
				text = at + ": " + text
			}
			found = append(found, text)
		}
		for _, c := range e.Causes {
			walk(c)
		}
	}
	walk(ve)
	slices.Sort(found)
	found = slices.Compact(found)
	return strings.Join(found[:min(len(found), 3)], "; ")
}
