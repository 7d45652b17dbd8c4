package taskfile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset/taskfile/internal/jsontext"
	"focus/dataset/taskfile/internal/rowfile"
	"focus/internal/task/codetask"
	"focus/internal/text/lazyregexp"
	"focus/rollout"
)

// conversation returns the first messages of a task. There are none if the prompt is an empty
// list, because the environment writes it. If a last message of the assistant is cut off, it is
// returned as reply.
func (r *row) conversation(from *Columns) (out []rollout.Message, reply gjson.Result, err error) {
	if r.solved.Type != gjson.Null {
		// A row for supervised training may have only its solved conversation, which then begins with the prompt.
		out = r.promptOfSolved()
		if len(out) > 0 {
			from.Prompt = r.config.Solved
			return r.withSystem(out, from), reply, nil
		}
	}
	if r.withoutPrompt {
		return nil, reply, r.checkWithoutPrompt(*from)
	}
	v, err := r.prompt(from)
	switch {
	case err != nil:
		return nil, reply, err
	case v.Type == gjson.String && v.Str == "":
		return nil, reply, r.bad(from.Prompt+" is empty", fixEmptyPrompt)
	case v.Type == gjson.String:
		out = []rollout.Message{rollout.User(r.userText(v.Str, from.Prompt))}
	case v.IsArray() && !v.Get("0").Exists():
		return nil, reply, nil
	case v.IsArray():
		out, reply, err = r.dialogue(v.Array(), *from)
		if err != nil {
			return nil, reply, err
		}
	case v.IsObject() && v.Get("0").Exists():
		// By default, pandas saves a table as one object: {"prompt": {"0": …, "1": …}}.
		return nil, reply, r.bad("the file has one object for each column", `in pandas, save it with to_json(orient="records", lines=True)`)
	}
	if len(out) == 0 {
		return nil, reply, r.bad(fmt.Sprintf("%s is %s", from.Prompt, clip(v.Raw)), `write a text, or a list of {"role": …, "content": …} with at least one entry that is not the assistant's`)
	}
	return r.withSystem(out, from), reply, nil
}

// userText returns the message of the user for a prompt that is a text. column is where the text is from.
func (r *row) userText(text, column string) string {
	if r.config.Code && r.template == nil {
		// The tests need the code in a certain form, which the question alone often does not say.
		return codetask.Ask(gjson.Parse(r.text), r.get(r.config.Columns.Truth), text)
	}
	if r.config.Terminal && column == issueColumn {
		// An issue of SWE-bench is a bug report. It does not tell the model what to do.
		return "Change the source code of the repository in the working folder so that this issue is resolved.\n\n" + text
	}
	if lowerName(column) == "instruction" && r.get("input").Str != "" {
		// Rows in the form of Alpaca have a question in two parts: "Translate this." and the sentence.
		return text + "\n\n" + r.get("input").Str
	}
	return text
}

// messagesAsText matches the beginning of a list of messages in JSON, or as Python prints it.
var messagesAsText = lazyregexp.New(`^\s*\[\s*\[?\s*\{\s*["']`)

// prompt returns the text or the list of messages that a row's prompt is made from.
func (r *row) prompt(from *Columns) (v gjson.Result, err error) {
	given := r.config.Columns.Prompt
	if r.template != nil {
		from.Prompt = given
		v.Type = gjson.String
		v.Str, err = r.fill(from.Truth)
		return v, err
	}
	from.Prompt, v = r.pickPrompt()
	if !v.Exists() {
		return v, r.noPrompt()
	}
	if v.IsObject() && isImageStruct(v) {
		return gjson.Result{Type: gjson.String, Str: r.markOfColumn(from.Prompt)}, nil // the whole question is an image
	}
	if !messagesAsText.MatchString(v.Str) || r.kind == rowfile.Folder {
		return v, nil
	}
	// A table that was saved as CSV has its lists of messages as texts. Such a text is read as messages
	// only if its first entry has a known role, because [{"a": 1}] can be a question about JSON.
	list := unquoted(v)
	first := list.Get("@flatten.0")
	role := strings.ToLower(first.Get("role").Str + first.Get("from").Str)
	if list.IsArray() && roles[role] != "" {
		r.note(fmt.Sprintf(`%s is a text with a list of messages, and is read as these messages; tasks.columns.prompt: "{%[1]s}" keeps it a text`, from.Prompt))
		return list, nil
	}
	if strings.Contains(v.Str, "role") && strings.Contains(v.Str, "content") {
		r.misread(fmt.Sprintf(`%s looks like a list of messages that cannot be read; write it with json.dumps, or keep it a text with tasks.columns.prompt: "{%[1]s}"`, from.Prompt))
	}
	return v, nil
}

const fixEmptyPrompt = "write what the policy is asked, or name another column in tasks.columns.prompt"

// pickPrompt finds the column of the prompt. Among the default column names, an empty column is chosen only if all are
// empty: the SWE rows of NeMo Gym have an empty responses_create_params.input beside problem_statement.
func (r *row) pickPrompt() (string, gjson.Result) {
	names := r.config.usualPrompts()
	if r.config.Code {
		if column := codetask.QuestionColumn(gjson.Parse(r.text)); column != "" {
			names = []string{column}
		}
	}
	name, v := r.pick(r.config.Columns.Prompt, names)
	// [RowOf] writes "prompt": [] for a task whose environment makes the prompt.
	leftToEnvironment := name == "prompt" && v.IsArray() && !r.config.Terminal && !r.config.Code
	if r.config.Columns.Prompt != "" || !isEmptyPrompt(v) || leftToEnvironment {
		return name, v
	}
	for _, other := range names {
		if value := r.get(other); value.Exists() && !isEmptyPrompt(value) {
			if other != issueColumn {
				r.note(fmt.Sprintf("%s is empty, so the prompt is %s; tasks.columns.prompt chooses the column", name, other))
			}
			return other, value
		}
	}
	return name, v
}

// isEmptyPrompt reports whether a value is a blank text or an empty list. CSV has such a list as the text "[]".
func isEmptyPrompt(v gjson.Result) bool {
	if v.Type == gjson.String {
		return strings.TrimSpace(v.Str) == "" || v.Str == "[]"
	}
	return v.IsArray() && !v.Get("0").Exists()
}

// noPrompt returns the error of a row in which no column has the prompt.
func (r *row) noPrompt() error {
	var names []string
	for _, m := range r.columns {
		names = append(names, m.name)
	}
	wanted := candidates(r.config.Columns.Prompt, r.config.usualPrompts())
	if i := slices.IndexFunc(r.written, func(m member) bool { return isBlank(r.kind, m.value.Raw) && among(wanted)(m.name) }); i >= 0 {
		return r.bad(r.written[i].name+" is empty", fixEmptyPrompt)
	}
	fix := "if this is the only such row, remove it; otherwise set tasks.columns.prompt to the column with the question"
	if r.kind == rowfile.Cells && r.config.Header == nil {
		fix += ", or name the columns of a file without a header in tasks.header"
	}
	return r.bad(fmt.Sprintf("the row has no prompt (%s), only the columns %s", strings.Join(wanted, ", "), listed(names)), fix)
}

// dialogue returns the first messages of a task whose prompt is a list, as [row.conversation] does. It also reads
// BFCL's format, which has one list of messages for each turn.
func (r *row) dialogue(items []gjson.Result, from Columns) (out []rollout.Message, reply gjson.Result, err error) {
	if items[0].IsArray() && len(items) > 1 {
		// The later turns are asked only after the model has answered. Joined, they would be another task.
		return nil, reply, r.bad(fmt.Sprintf("%s has %d turns, each a list of messages", from.Prompt, len(items)),
			fmt.Sprintf("to begin with the first, set tasks.columns.prompt to %s.0", from.Prompt))
	}
	if items[0].IsArray() {
		items = items[0].Array()
	}
	out, err = r.messages(items)
	if err != nil {
		return nil, reply, r.bad(from.Prompt+err.Error(), "write messages as chat templates read them: role, content (a text), tool_calls, tool_call_id, name")
	}
	last := len(out) - 1
	if last < 0 || out[last].Role != rollout.RoleAssistant {
		return out, reply, nil
	}
	// The prompt ends with a message of the assistant. In data for supervised training that is the
	// answer, which the model must not see. So it stays only if the user asks for that.
	switch prefill := r.config.Prefill; {
	case prefill == nil && from.Truth == "":
		r.note("the assistant's message at the end of the prompt is cut off and taken as the truth; tasks.prefill: false confirms this, and true lets the model continue it")
	case prefill == nil:
		r.note("the assistant's message at the end of the prompt is dropped; tasks.prefill: true lets the model continue it, and false confirms this")
	case *prefill && (len(out[last].ToolCalls) > 0 || out[last].Reasoning != ""):
		return nil, reply, r.bad("the last message has tool calls or reasoning_content, so the model cannot continue it", "write its beginning as content, or remove tasks.prefill")
	case *prefill && strings.Contains(out[last].Content, fence):
		return nil, reply, r.bad("the last message has an image, so the model cannot continue it", "move the image to a message of the user, or remove tasks.prefill")
	case *prefill && last > 0: // a reply without any message before it is no prompt
		return out, reply, nil
	}
	// The reply becomes the truth if the row has no other. If it calls tools, its text is not the
	// answer, so the truth is the whole entry.
	if len(out[last].ToolCalls) > 0 {
		return out[:last], items[len(items)-1], nil
	}
	return out[:last], gjson.ParseBytes(jsontext.AppendText(nil, r.withoutMarks(out[last].Content))), nil
}

// withSystem puts the row's system message before the messages, or else the system message of the job.
func (r *row) withSystem(messages []rollout.Message, from *Columns) []rollout.Message {
	name, v := r.pick(r.config.Columns.System, usual.system)
	text := cmp.Or(v.Str, r.config.System)
	// A system message in the prompt itself wins over the row's column and the job's setting, so that no task has two.
	if text == "" || len(messages) > 0 && messages[0].Role == rollout.RoleSystem {
		return messages
	}
	if v.Str != "" {
		from.System = name
	}
	return slices.Insert(messages, 0, rollout.System(text))
}
