package kinds

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"focus/internal/config"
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

// parseScript reads a YAML file with a list of replies or of entries.
func parseScript(text []byte) (script, error) {
	var file yaml.Node
	if err := yaml.Unmarshal(text, &file); err != nil {
		return nil, fmt.Errorf("%s: %w", scriptForms, err)
	}
	items, err := config.DecodeList(&file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", scriptForms, err)
	}
	if !areEntries(items) {
		return parseReplies(items)
	}
	// The file still has the spelling of a reply without quotes, such as 1.50, and its items do not.
	var entries entryList
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&entries); err != nil {
		return nil, fmt.Errorf("%s: %w", scriptForms, err)
	}
	return entries, entries.validate()
}

// scriptOf reads the list of a job. There every reply must be a text, because a number has lost its spelling.
func scriptOf(items []any) (script, error) {
	if !areEntries(items) {
		return parseReplies(items)
	}
	var entries entryList
	if err := convert(items, &entries); err != nil {
		return nil, fmt.Errorf("an entry has only `prompt`, `contains` and `turns`, and its texts need quotes; %s", scriptForms)
	}
	return entries, entries.validate()
}

func areEntries(items []any) bool {
	if len(items) == 0 {
		return false
	}
	first, isMapping := items[0].(map[string]any)
	return isMapping && first["name"] == nil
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

func replyText(reply any) (string, error) {
	switch reply := reply.(type) {
	case string:
		return reply, nil
	case map[string]any:
		return callText(reply)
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
	if err != nil {
		turn = r.earlierReplies() // the requests of an agent program have no fixed order
	}
	choices := l[min(r.origin.TurnsBefore+turn, len(l)-1)]
	return choices[branch%uint64(len(choices))], true
}

// scriptEntry has the replies to one task.
type scriptEntry struct {
	Prompt   string     `yaml:"prompt" json:"prompt"`
	Contains string     `yaml:"contains" json:"contains"`
	Turns    [][]string `yaml:"turns" json:"turns"`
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
