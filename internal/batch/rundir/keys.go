package rundir

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/internal/fault/secret"
)

// Difference is a key that two jobs do not have in common. Its values are JSON, or empty if it is not set.
type Difference struct{ Key, A, B string }

// Differences compares two jobs, as run.json has them, key by key. Secrets are neither compared nor
// shown, although older runs have them.
func Differences(a, b json.RawMessage) (out []Difference) {
	a, _ = secret.Redact(a)
	b, _ = secret.Redact(b)
	valuesA := map[string]string{}
	valuesB := map[string]string{}
	flatten(valuesA, "", a)
	flatten(valuesB, "", b)
	keys := maps.Clone(valuesA)
	maps.Copy(keys, valuesB)
	for _, k := range slices.Sorted(maps.Keys(keys)) {
		if valuesA[k] != valuesB[k] {
			out = append(out, Difference{k, valuesA[k], valuesB[k]})
		}
	}
	return out
}

// flatten writes each value below path to out. A list of plain values is one value.
func flatten(out map[string]string, path string, value json.RawMessage) {
	var list []json.RawMessage
	if bytes.HasPrefix(value, []byte("[")) && bytes.Contains(value, []byte("{")) && json.Unmarshal(value, &list) == nil {
		for i, v := range list {
			flatten(out, fmt.Sprintf("%s[%d]", path, i), v)
		}
		return
	}
	var object map[string]json.RawMessage
	if !bytes.HasPrefix(value, []byte("{")) || json.Unmarshal(value, &object) != nil {
		out[path] = string(value)
		return
	}
	for k, v := range object {
		flatten(out, strings.TrimPrefix(path+"."+k, "."), v)
	}
}
