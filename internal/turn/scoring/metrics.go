package scoring

import (
	"encoding/json"

	"github.com/tidwall/gjson"

	"focus/rollout"
)

// The Python worker has the same limits, in python/focus_worker/boundary/metrics.py.
const (
	maxMetrics = 128
	maxDepth   = 4
)

// MetricsBeside returns the numbers of a JSON object without [MistakeKey], or nil. A truth value is 0 or 1, and
// {"a": {"b": 1}} has the name a.b. Lists and texts are left out, also a text such as "7".
func MetricsBeside(object json.RawMessage) (found rollout.Metrics) {
	addNumbers(&found, "", gjson.ParseBytes(object), maxDepth)
	return found
}

func addNumbers(to *rollout.Metrics, prefix string, object gjson.Result, depth int) {
	if depth == 0 || !object.IsObject() {
		return
	}
	for key, v := range object.ForEach {
		name := prefix + key.Str
		switch {
		case len(*to) == maxMetrics:
			return
		case name == MistakeKey:
		case v.IsObject():
			addNumbers(to, name+".", v, depth-1)
		case v.Type == gjson.Number || v.IsBool():
			if *to == nil {
				*to = rollout.Metrics{}
			}
			(*to)[name] = v.Float()
		}
	}
}
