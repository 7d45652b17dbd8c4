package kinds

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"focus/internal/config"
	"focus/internal/fault/notice"
	"focus/internal/text/yamltext"
	"focus/policy"
)

// script picks the reply to a request. ok is false if it has none.
type script interface {
	reply(r scriptRequest) (text string, ok bool)
}

type scriptRequest struct {
	// conversation is the prompt in ChatML.
	conversation string
	seed         uint64
	origin       policy.Origin
}

const replyStart = "<|im_start|>assistant\n"

// earlierReplies counts the replies in the prompt.
func (r scriptRequest) earlierReplies() int {
	return max(0, strings.Count(r.conversation, replyStart)-1)
}

const scriptForms = `write a list of replies such as [{name: search, arguments: {query: Ada}}, "some notes", ["4", "5"]], ` +
	`or of entries such as [{prompt: "2 + 2", turns: [["4", "5"]]}]`

// readScript reads a YAML file with a list of replies or of entries. It also warns of the values that YAML has changed.
func readScript(name string, text []byte) (script, []notice.Warning, error) {
	file, err := yamltext.Parse(text)
	if errors.Is(err, yamltext.ErrSeveral) {
		return nil, nil, errors.New("the file has more than one YAML document: write one list, and put a reply with a line `---` in quotes")
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%s; %s", config.ExplainSyntax(text, err), scriptForms)
	}
	if len(file.Content) > 0 && file.Content[0].Kind != yaml.SequenceNode {
		return nil, nil, errors.New("the file is not a list; " + scriptForms)
	}
	items, err := config.DecodeList(file)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", scriptForms, err)
	}
	if !areEntries(items) {
		replies, err := parseReplies(items)
		return replies, config.MisreadQuotes(name, text, file), err
	}
	// The file still has the spelling of a reply without quotes, such as 1.50, and its items do not.
	scalarsAsText(file)
	items, err = config.DecodeList(file)
	if err != nil {
		return nil, nil, err
	}
	entries, err := scriptOf(items)
	return entries, config.MisreadQuotes(name, text, file), err
}

func scalarsAsText(n *yaml.Node) {
	if n.Tag == "!!int" || n.Tag == "!!float" || n.Tag == "!!bool" {
		n.Tag = "!!str"
	}
	for _, inner := range n.Content {
		scalarsAsText(inner)
	}
}

// scriptOf reads the list of a job. There every reply must be a text, because a number has lost its spelling.
func scriptOf(items []any) (script, error) {
	if !areEntries(items) {
		return parseReplies(items)
	}
	entries := make(entryList, len(items))
	for i, item := range items {
		if err := convert(item, &entries[i]); err != nil {
			return nil, fmt.Errorf("entry %d: %w. An entry has only `prompt`, `contains` and `turns`, and its texts need quotes; %s", i+1, entryFault(err), scriptForms)
		}
	}
	return entries, entries.validate()
}

// entryFault says in the words of YAML why an entry cannot be converted.
func entryFault(err error) error {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		key, _, _ := strings.Cut(wrong.Field, ".")
		return fmt.Errorf("%s has a value of the wrong kind", cmp.Or(key, "the list"))
	}
	return errors.New(strings.Replace(err.Error(), "json: unknown field", "unknown key", 1))
}

// isSentence reports whether a mapping is a text that YAML has split at its colon, such as `Answer: 4`.
func isSentence(keys map[string]any) bool {
	has := func(key string) bool { return keys[key] != nil }
	return len(keys) == 1 && !slices.ContainsFunc([]string{"name", "arguments", "prompt", "contains", "turns"}, has)
}

func areEntries(items []any) bool {
	if len(items) == 0 {
		return false
	}
	first, isMapping := items[0].(map[string]any)
	return isMapping && first["name"] == nil && !isSentence(first)
}

// convert copies plain values into a struct, or a list of structs. It refuses unknown keys.
func convert(plain, into any) error {
	written, err := json.Marshal(plain)
	if err != nil {
		return err
	}
	decoder := json.NewDecoder(bytes.NewReader(written))
	decoder.DisallowUnknownFields()
	decoder.UseNumber() // a large id keeps its digits
	return decoder.Decode(into)
}

// replyList has, for each request of a rollout in its order, the replies that the branches take in turn.
type replyList [][]string

func parseReplies(items []any) (replyList, error) {
	if len(items) == 0 {
		return nil, errors.New("no entries; " + scriptForms)
	}
	list := make(replyList, len(items))
	for i, item := range items {
		choices, isList := item.([]any)
		if !isList {
			choices = []any{item}
		}
		if len(choices) == 0 {
			return nil, fmt.Errorf("reply %d: the list for the branches is empty", i+1)
		}
		for _, choice := range choices {
			text, err := replyText(choice)
			if err != nil {
				return nil, fmt.Errorf("reply %d: %w; %s", i+1, err, scriptForms)
			}
			list[i] = append(list[i], text)
		}
	}
	return list, nil
}

var errColon = errors.New(`YAML reads a text with ": " as a mapping: put it in quotes`)

func replyText(reply any) (string, error) {
	switch reply := reply.(type) {
	case string:
		return reply, nil
	case map[string]any:
		if isSentence(reply) {
			return "", fmt.Errorf("%w, or correct the key %q", errColon, slices.Collect(maps.Keys(reply))[0])
		}
		return callText(reply)
	case map[any]any: // its key is no text, as in `1: open the door`
		return "", errColon
	case []any:
		return "", errors.New("the reply of one branch is a text or a tool call, and this is a list")
	case nil:
		return "", errors.New("the value is missing")
	}
	return "", fmt.Errorf("%v is not text: put it in quotes", reply)
}

// callText writes a tool call as the chat template of the scripted policy does.
func callText(keys map[string]any) (string, error) {
	call := struct {
		Name      string         `json:"name"`
		Arguments map[string]any `json:"arguments"`
	}{Arguments: map[string]any{}}
	if err := convert(keys, &call); err != nil || call.Name == "" {
		return "", errors.New("a tool call has only `name`, and `arguments` as a mapping, not as JSON text")
	}
	var line strings.Builder
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(call)
	return "<tool_call>\n" + line.String() + "</tool_call>", err
}

func (l replyList) reply(r scriptRequest) (string, bool) {
	// A search numbers its branches, and a fold adds its own name after a slash.
	number, _, _ := strings.Cut(r.origin.Branch, "/")
	branch, err := strconv.ParseUint(number, 10, 64)
	if err != nil {
		branch = r.seed // a search's own questions belong to no branch
	}
	turn, err := strconv.Atoi(r.origin.Place)
	if err != nil && r.origin.TurnsBefore == 0 {
		turn = r.earlierReplies() // the requests of an agent program have no fixed order
	}
	choices := l[min(r.origin.TurnsBefore+turn, len(l)-1)]
	return choices[branch%uint64(len(choices))], true
}

// scriptEntry has the replies to one task.
type scriptEntry struct {
	Prompt   string     `json:"prompt"`
	Contains string     `json:"contains"`
	Turns    [][]string `json:"turns"`
}

// entryList picks an entry by the text of the prompt, and a reply by the seed.
type entryList []scriptEntry

func (l entryList) validate() error {
	for i, e := range l {
		if len(e.Turns) == 0 || slices.ContainsFunc(e.Turns, func(replies []string) bool { return len(replies) == 0 }) {
			return fmt.Errorf("entry %d: `turns` needs at least one turn, and each turn at least one reply; %s", i+1, scriptForms)
		}
	}
	return nil
}

func (l entryList) reply(r scriptRequest) (string, bool) {
	task, _, _ := strings.Cut(r.conversation, replyStart)
	i := slices.IndexFunc(l, func(e scriptEntry) bool {
		return strings.Contains(task, e.Prompt) && strings.Contains(r.conversation, e.Contains)
	})
	if i < 0 {
		return "", false
	}
	turns := l[i].Turns
	replies := turns[min(r.earlierReplies(), len(turns)-1)]
	return replies[r.seed%uint64(len(replies))], true
}
