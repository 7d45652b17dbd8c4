package teacher

import (
	"fmt"
	"os"
	"slices"

	"github.com/tidwall/gjson"

	"focus/internal/text/pyjson"
	"focus/policy"
	"focus/rollout"
)

// Model is a policy or a teacher, with the folder of its tokenizer. Folder can be empty.
type Model struct {
	policy.Policy
	Folder string
}

// OtherEnd returns a warning if the teacher ends a reply with another token than the policy, and else an empty text.
func OtherEnd(student, teacher Model) string {
	ours, theirs := endTokens(student, teacher)
	if ours == "" {
		return ""
	}
	return fmt.Sprintf("its end token is %s, and the policy's is %s. If it finds that one unlikely, "+
		"`credit: distill` teaches the policy not to stop: use a teacher with the policy's end token", theirs, ours)
}

// OtherFormat returns a warning if the teacher was not trained on the format of the rows, and else an empty text. It
// reads the policy's token ids, whatever its own chat template would write.
func OtherFormat(student, teacher Model) string {
	for _, c := range examples() {
		ours, err := student.Prepare(c.messages, c.tools)
		if err != nil {
			continue // no row has such a conversation
		}
		theirs, err := teacher.Prepare(c.messages, c.tools)
		if err != nil || !slices.Equal(ours.Tokens.From(0), theirs.Tokens.From(0)) {
			return fmt.Sprintf("its chat template writes %s in another way than the policy's, so it scores a format that it may not know", c.name)
		}
	}
	return ""
}

// example is a short conversation that shows a part of a template.
type example struct {
	name     string
	messages []rollout.Message
	tools    []rollout.ToolSchema
}

func examples() []example {
	question := rollout.User("What is a lemma?")
	answer := rollout.Message{Role: rollout.RoleAssistant, Content: "A small theorem."}
	return []example{
		{name: "a question", messages: []rollout.Message{question}},
		{name: "a conversation", messages: []rollout.Message{rollout.System("Be brief."), question, answer, question}},
		{name: "tools", messages: []rollout.Message{question}, tools: []rollout.ToolSchema{policy.LookUp}},
	}
}

// endTokens returns the tokens with which the two end a reply. They are empty if the teacher knows the policy's.
func endTokens(student, teacher Model) (ours, theirs string) {
	can := student.Abilities()
	stops := teacher.Abilities().StopIDs
	if len(can.StopIDs) == 0 || len(stops) == 0 || can.Decode == nil {
		return "", ""
	}
	end := can.StopIDs[0] // the stop id of the policy's chat template
	// A base model often has the template of its instruct model. Only its own files show that it ends in another
	// way. If the policy is such a base model too, they agree.
	declared := teacher.declaredEnds()
	if declared != nil && !slices.Contains(declared, end) && !slices.Equal(declared, student.declaredEnds()) {
		stops = declared
	}
	if stops[0] == end {
		return "", ""
	}
	ours, _ = can.Decode([]rollout.TokenID{end})
	theirs, _ = can.Decode(stops[:1])
	return ours, theirs
}

// declaredEnds returns the end tokens that the files of a model name.
func (m Model) declaredEnds() (ids []rollout.TokenID) {
	encode := m.Abilities().Encode
	if m.Folder == "" || encode == nil {
		return nil
	}
	field := func(file, name string) gjson.Result {
		text, _ := pyjson.ReadFile(os.DirFS(m.Folder), file) // a model need not have it
		return gjson.GetBytes(text, name)
	}
	token := field("tokenizer_config.json", "eos_token")
	if token.IsObject() {
		token = token.Get("content")
	}
	ids = append(ids, encode(token.Str)...)
	for _, id := range field("generation_config.json", "eos_token_id").Array() {
		ids = append(ids, rollout.TokenID(id.Int()))
	}
	return ids
}
