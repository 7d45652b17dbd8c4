package taskfile

import (
	"fmt"
	"strings"

	"github.com/tidwall/gjson"

	"focus/rollout"
)

// tools returns the tools of the row and their column.
func (r *row) tools() ([]rollout.ToolSchema, string, error) {
	name, v := r.pick(r.config.Columns.Tools, usual.tools)
	if f := r.get("function"); !v.Exists() && f.Exists() && r.get("question.0").IsArray() {
		name, v = "function", f // BFCL
	}
	if !v.Exists() {
		return nil, "", nil
	}
	tools, err := r.parseTools(v)
	if err != nil {
		return nil, name, r.bad(name+err.Error(), `write tools as {"type": "function", "function": {"name": …, "description": …, "parameters": {…}}}`)
	}
	return tools, name, nil
}

// parseTools reads tool schemas as servers take them, with the schema under "function" or
// beside "type". The list or its items may be JSON in a text. Names of tools without a schema
// are left to the environment.
func (r *row) parseTools(v gjson.Result) ([]rollout.ToolSchema, error) {
	v = unquoted(v)
	if !v.IsArray() {
		return nil, fmt.Errorf(" is %s, want a list of tools", clip(v.Raw))
	}
	var out []rollout.ToolSchema
	for i, item := range v.Array() {
		item = unquoted(item)
		if item.Type == gjson.String {
			continue
		}
		tool := members(item)
		if f := find(tool, "function"); f.IsObject() {
			tool = members(f)
		}
		name, about := find(tool, "name"), unquoted(find(tool, "parameters"))
		if name.Type != gjson.String || name.Str == "" || about.Exists() && !about.IsObject() {
			return nil, fmt.Errorf("[%d] is %s, want a tool with a name and parameters that are a JSON schema", i, clip(item.Raw))
		}
		s := rollout.ToolSchema{Name: strings.Clone(name.Str), Description: strings.Clone(find(tool, "description").Str)}
		if s.Parameters = []byte(`{"type":"object","properties":{}}`); about.Exists() {
			s.Parameters = r.forModel(about)
		}
		out = append(out, s)
	}
	return out, nil
}
