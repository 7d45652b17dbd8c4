package render

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"focus/internal/text/pyjson"
)

// The files of a model's folder that may have chat templates.
const (
	templateFile  = "chat_template.jinja"
	templateFiles = "additional_chat_templates"
	configFile    = "tokenizer_config.json"
	processorFile = "chat_template.json"
)

// NoTemplateError says that a folder has no chat template, and why one is needed.
type NoTemplateError struct{ Why string }

func (e *NoTemplateError) Error() string {
	return fmt.Sprintf("the folder has no chat template (%s, %s/, or chat_template in %s or %s): %s", templateFile, templateFiles, configFile, processorFile, e.Why)
}

// named has the chat templates of a folder by name, each with its file.
type named map[string]struct{ text, from string }

func (n named) add(name, text, from string) { n[name] = struct{ text, from string }{text, from} }

// readSource reads a folder's chat template and special tokens. It searches in the same
// order as transformers: the template files, tokenizer_config.json, and the file of old
// processors. It uses only the first place that has templates. The template named
// tool_use is for tasks with tools. Source.From is empty if there is no template.
func readSource(fsys fs.FS) (Source, error) {
	src := Source{Special: map[string]string{}}
	config := map[string]json.RawMessage{}
	if err := readJSON(fsys, configFile, &config); err != nil {
		return src, err
	}
	for _, name := range []string{"bos_token", "eos_token", "unk_token", "sep_token", "pad_token", "cls_token", "mask_token"} {
		var token struct {
			Content string `json:"content"`
		}
		if json.Unmarshal(config[name], &token.Content) == nil || json.Unmarshal(config[name], &token) == nil {
			if token.Content != "" {
				src.Special[name] = token.Content
			}
		}
	}
	found, err := readFiles(fsys)
	if err == nil && len(found) == 0 {
		found, err = readKey(config, configFile)
	}
	if err == nil && len(found) == 0 {
		old := map[string]json.RawMessage{}
		if err = readJSON(fsys, processorFile, &old); err == nil {
			found, err = readKey(old, processorFile)
		}
	}
	if err != nil || len(found) == 0 {
		return src, err
	}
	usual, ok := found["default"]
	if !ok {
		return src, fmt.Errorf("none of the folder's chat templates is the default: put it into %s, or name it default", templateFile)
	}
	src.Text, src.From = usual.text, usual.from
	if tools, ok := found["tool_use"]; ok {
		src.ForTools, src.From = tools.text, src.From+"; with tools "+tools.from
	}
	return src, nil
}

// readFiles reads the files that have one template each.
func readFiles(fsys fs.FS) (named, error) {
	files, err := fs.Glob(fsys, templateFiles+"/*.jinja")
	if err != nil {
		return nil, err
	}
	found := named{}
	for _, file := range append([]string{templateFile}, files...) {
		data, err := fs.ReadFile(fsys, file)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		name := "default"
		if file != templateFile {
			name = strings.TrimSuffix(path.Base(file), ".jinja")
		}
		found.add(name, string(data), file)
	}
	return found, nil
}

// readKey reads chat_template in a JSON file. It is a text or a list of named templates.
func readKey(config map[string]json.RawMessage, file string) (named, error) {
	raw := config["chat_template"]
	if len(raw) == 0 || string(raw) == "null" {
		return nil, nil
	}
	found := named{}
	var text string
	if json.Unmarshal(raw, &text) == nil {
		if text != "" {
			found.add("default", text, file)
		}
		return found, nil
	}
	var list []struct{ Name, Template string }
	if err := json.Unmarshal(raw, &list); err != nil {
		return nil, fmt.Errorf("%s: chat_template must be a text or a list of named templates", file)
	}
	for _, t := range list {
		found.add(t.Name, t.Template, file+" ("+t.Name+")")
	}
	return found, nil
}

// readJSON reads a file into v. Without the file, v does not change.
func readJSON(fsys fs.FS, name string, v any) error {
	data, err := pyjson.ReadFile(fsys, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, v); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
