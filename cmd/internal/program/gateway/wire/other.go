package wire

import (
	"bytes"
	"net/http"
	"strings"

	"github.com/tidwall/gjson"
)

// modelRoutes are the routes that only ask a model and store nothing, so that they may be passed on to another server.
// A route stands before the shorter routes that it ends with.
var modelRoutes = []string{
	"/chat/completions", "/completions", "/messages", "/messages/count_tokens",
	"/responses", "/responses/input_tokens", "/responses/compact", "/embeddings", "/rerank", "/moderations",
}

// ModelRoute returns the route under which a request may be passed on to another server, or an empty string.
// The result is a constant, so no part of a path that a program has written reaches that server.
func ModelRoute(r *http.Request) string {
	if r.Method != http.MethodPost {
		return ""
	}
	path := strings.TrimSuffix(r.URL.Path, "/")
	for _, route := range modelRoutes {
		if strings.HasSuffix(path, route) {
			return route
		}
	}
	return ""
}

// ModelOf returns the model that a body names, or an empty string. It reads no other field.
func ModelOf(body []byte) string {
	if !validJSON(body) {
		return ""
	}
	return gjson.GetBytes(body, "model").Str
}

// IsStream reports whether a body asks for a stream.
func IsStream(body []byte) bool { return gjson.GetBytes(body, "stream").Bool() }

// WithModel returns a JSON object with another name of the model, and all other bytes as they are. A body can
// have the key twice or in capitals, and servers differ in which one they read. So each of them gets the name.
func WithModel(body []byte, name string) []byte {
	body = bytes.TrimLeft(body, " \t\r\n")
	var out []byte
	copied := 0
	gjson.ParseBytes(body).ForEach(func(key, value gjson.Result) bool {
		if strings.EqualFold(key.Str, "model") && value.Str != name {
			out = append(out, body[copied:value.Index]...)
			out = appendString(out, name)
			copied = value.Index + len(value.Raw)
		}
		return true
	})
	return append(out, body[copied:]...)
}

// Texts returns all keys and values of a valid JSON body in their order, with strings unescaped. A list of numbers,
// such as token ids, is one value.
func Texts(body []byte) (texts []string) {
	var walk func(key, value gjson.Result) bool
	walk = func(key, value gjson.Result) bool {
		if key.Type == gjson.String {
			texts = append(texts, key.Str)
		}
		if value.IsObject() || value.IsArray() && value.Get("0").Type != gjson.Number {
			value.ForEach(walk)
		} else {
			texts = append(texts, value.String())
		}
		return true
	}
	gjson.ParseBytes(body).ForEach(walk)
	return texts
}
