package doctor_test

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"focus/policy/policytest"
)

// marker matches text in a chat template that looks like an added token.
var marker = regexp.MustCompile(`<[|｜][^|｜<>\s'"{}]{1,40}[|｜]>|</?[a-z_]+>|\[/?[A-Z_]{3,}\]|</?[a-z_]+:[a-z_]+>|\[e~\[|\]~b\]|<\|[a-z_]+>|<[a-z_]+\|>|\[\|[a-z]+\|\]|<\|"\|>`)

// folder makes a model's folder for a chat template. Its tokenizer has one token per byte, and the
// markers of the template as added tokens.
func folder(t testing.TB, template string) fstest.MapFS {
	t.Helper()
	dir := policytest.Folder()
	var file map[string]any
	require.NoError(t, json.Unmarshal(dir["tokenizer.json"].Data, &file))
	names := []string{"<s>", "</s>"}
	for _, m := range marker.FindAllString(template, -1) {
		if !slices.Contains(names, m) {
			names = append(names, m)
		}
	}
	var list []map[string]any
	for i, name := range names {
		// As in real vocabularies, the markers inside a reply are not special tokens.
		inner := strings.Contains(name, "tool_call") || strings.Contains(name, "think") || strings.Contains(name, "arg_")
		list = append(list, map[string]any{"id": 256 + i, "content": name, "single_word": false, "lstrip": false, "rstrip": false, "normalized": false, "special": !inner})
	}
	file["added_tokens"] = list
	data, err := json.Marshal(file)
	require.NoError(t, err)
	dir["tokenizer.json"] = &fstest.MapFile{Data: data}
	delete(dir, "generation_config.json")
	dir["chat_template.jinja"] = &fstest.MapFile{Data: []byte(template)}
	dir["tokenizer_config.json"] = &fstest.MapFile{Data: []byte(`{"bos_token": "<s>", "eos_token": "</s>"}`)}
	return dir
}
