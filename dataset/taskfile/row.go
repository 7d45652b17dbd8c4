package taskfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"github.com/tidwall/gjson"

	"focus/dataset/taskfile/internal/jsontext"
	"focus/dataset/taskfile/internal/rowfile"
	"focus/dataset/taskfile/internal/spool"
	"focus/internal/task/codetask"
	"focus/internal/task/taskfolder"
	"focus/internal/text/shorten"
	"focus/rollout"
)

// own has the columns that are only about the task itself. Meta leaves them out. It keeps all
// others, also those that the prompt or the truth come from, because environments read them
// under their own names.
var own = []string{"id", "seed", "prompt", "messages", "responses_create_params", "answer", "truth", taskfolder.Column}

// row is one row of a data set. Its memory is used again for the next one.
type row struct {
	config   *Config
	template template
	notes    *notes
	// withoutPrompt is the result of [Set.leavesPromptOut].
	withoutPrompt bool

	origin string
	kind   rowfile.Kind
	// text is the row as compact JSON, and written are its columns as the file has them.
	text    string
	written []member
	// lasting says that the row is large, and that its tasks share its memory.
	lasting bool
	// solved is the column of [Config].Solved, which only whole has.
	solved gjson.Result
	whole  string
	// verbatim keeps the nulls in the arguments of calls.
	verbatim bool
	// columns are those that have a value, under their normalised names, sorted.
	columns  []member
	spelling spelling
	w        writer

	// folder is where the paths of pictures begin.
	folder string
	// found has the values that may be pictures, and marked those that have got a place in a text.
	found, marked []*rowPicture
	// pictureColumns has the places where the first rows have pictures for the model, and setHasPictures says
	// that some have any. They change only while surveying is set.
	pictureColumns            map[string]bool
	setHasPictures, surveying bool
}

func (r *row) bad(reason, fix string) error { return &RowError{r.origin, reason, fix} }

func (r *row) note(text string) { r.notes.add(r.origin, text) }

// misread records that the row gives a wrong task. unseen is that of [Mistake].
func (r *row) misread(text string, unseen ...string) {
	r.notes.addMistake(r.origin, Mistake{Kind: text, Unseen: unseen})
}

// read reads a row of a file.
func (r *row) read(from rowfile.Row, f file) (err error) {
	r.origin, r.kind, r.spelling, r.w.sorted = from.Origin(f.path), from.Kind, f.spelling, true
	r.folder = f.pictures
	text := unsafe.String(unsafe.SliceData(from.Text), len(from.Text))
	r.lasting = spool.Lasting(from)
	if !r.lasting {
		text = strings.Clone(text)
	}
	if r.kind == rowfile.BadCells {
		return r.bad(text, "correct the row; a cell with a separator or a line break needs quotes")
	}
	if r.kind == rowfile.BadFolder {
		return r.bad(text, "correct the folder, or leave it out with tasks.skip_bad_rows: true")
	}
	switch r.text, err = jsontext.Compact(text); {
	case errors.Is(err, jsontext.ErrDeep):
		return r.bad(err.Error(), "store the deep value as a text")
	case err != nil && r.kind == rowfile.Columnar:
		return r.bad(err.Error(), "the file may be damaged; get it again")
	case err != nil:
		return r.bad(err.Error(), "write one JSON object per row, in UTF-8")
	case r.text[0] != '{':
		return r.bad(clip(text)+", want an object", "write one JSON object per row")
	case r.template == nil || !gjson.Valid(text): // a template shows objects with the spaces of the file
		text = r.text
	}
	if r.whole = r.text; r.config.Solved != "" {
		text, _ = without(gjson.Parse(text), r.config.Solved)
		r.text, r.solved = without(gjson.Parse(r.text), r.config.Solved)
	}
	r.written, r.columns = r.written[:0], r.columns[:0]
	for k, v := range gjson.Parse(text).ForEach {
		r.written = append(r.written, member{k.Str, v})
		if v.Type != gjson.Null && !isBlank(r.kind, v.Raw) {
			r.columns = append(r.columns, member{r.spelling.of(k.Str), v})
		}
	}
	r.columns = sortMembers(r.columns)
	return nil
}

// isBlank reports whether a value is an empty cell, which is the null of CSV.
func isBlank(kind rowfile.Kind, raw string) bool { return kind == rowfile.Cells && raw == `""` }

// bulky has the columns of code tasks that can have many megabytes. Every row of a run has the Meta.
var bulky = []string{"input_output", "public_test_cases", "private_test_cases", "verification_info", "tests", "test_cases", "solutions", "plus_input"}

// meta returns the columns that are not about the task itself, or nothing if there are none.
func (r *row) meta(columns []member, write func([]byte, member) []byte) json.RawMessage {
	return object(slices.DeleteFunc(slices.Clone(columns), func(m member) bool {
		name := r.spelling.of(m.name)
		return slices.Contains(own, name) || r.config.Code && slices.Contains(bulky, name)
	}), write)
}

// noteUnreadTests says so if a row of a code job has tests in more columns than the reward reads.
func (r *row) noteUnreadTests() {
	if !r.config.Code || r.config.Columns.Truth != "" {
		return
	}
	if columns := codetask.Unread(gjson.Parse(r.text)); columns != nil {
		r.note("the tests in " + strings.Join(columns, " and ") + " do not run, because the row has others too; tasks.columns.truth names the column that counts")
	}
}

// value returns a value of the row as normalised JSON.
func (r *row) value(v gjson.Result) json.RawMessage { return r.w.value(nil, v) }

// raw returns the text for [rollout.Task].Row. That of a task folder can have 170 MB.
func (r *row) raw() json.RawMessage {
	if r.lasting {
		return unsafe.Slice(unsafe.StringData(r.text), len(r.text))
	}
	return json.RawMessage(r.text)
}

// task makes the task of a row. It returns the columns that it used.
func (r *row) task() (t rollout.Task, from Columns, err error) {
	var truth, said gjson.Result
	from.Truth, truth = r.pick(r.config.Columns.Truth, usual.truth)
	r.noteTruthAsText(from.Truth, truth)
	r.notePaddedTruth(from.Truth, truth)
	r.findPictures()
	if t.Solved, err = r.solvedConversation(); err != nil {
		return t, from, err
	}
	if t.Messages, said, err = r.conversation(&from); err != nil {
		return t, from, r.explainPacked(err)
	}
	if !truth.Exists() && said.Exists() {
		from.Truth, truth = from.Prompt, said
	}
	if err := r.showChoices(t.Messages, truth); err != nil {
		return t, from, err
	}
	if from.Pictures, err = r.showPictures(t.Messages, from); err != nil {
		return t, from, err
	}
	if err := cmp.Or(r.checkMedia(t.Messages), r.showSolvedPictures(t, from)); err != nil {
		return t, from, err
	}
	r.noteChatTemplate(t.Messages)
	r.noteUnseen(t.Messages, from)
	r.noteUnreadTests()
	if len(t.Messages) == 0 && r.config.PromptOptional {
		t.Messages = r.systemAlone(&from)
	}
	if t.Tools, from.Tools, err = r.tools(); err != nil {
		return t, from, err
	}
	t.Truth, t.Meta, t.Row = r.value(truth), r.meta(r.columns, r.w.member), r.raw()
	t.Original = rollout.Original{TruthColumn: r.config.Columns.Truth, Truth: ifOther([]byte(truth.Raw), t.Truth), Meta: ifOther(r.meta(r.written, asWritten), t.Meta)}
	r.leaveOutBytes(&t)
	if t.ID, from.ID, err = r.id(); err != nil {
		return t, from, err
	}
	if t.ID == "" {
		content := string(object(r.columns, r.w.member)) + identityOfFiles(t.Messages)
		t.ID = rollout.TaskID(rollout.DeriveID("task", content))
	}
	t.Seed, err = r.seed(t.ID)
	return t, from, err
}

// id returns the name that the row gives its task and its column, or empty ones.
func (r *row) id() (rollout.TaskID, string, error) {
	name, v := r.first(r.config.usualIDs(), find) // a column "ID" must not rename the tasks of existing runs
	if given := r.config.Columns.ID; given != "" {
		name, v = r.pick(given, nil)
	}
	if !v.Exists() {
		return "", "", nil
	}
	if v.Type == gjson.String && v.Str != "" {
		return rollout.TaskID(strings.Clone(v.Str)), name, nil // without the memory of the row
	}
	if v.Type == gjson.Number && whole(string(r.value(v))) {
		return rollout.TaskID(r.value(v)), name, nil
	}
	return "", name, r.bad(fmt.Sprintf("%s is %s", name, clip(v.Raw)), "write a text or an integer, or leave it out")
}

// seed returns the seed of the row, or one that is made from the id.
func (r *row) seed(id rollout.TaskID) (int64, error) {
	v := find(r.columns, "seed")
	if !v.Exists() {
		return rollout.DeriveSeed("task", string(id)), nil
	}
	if r.kind == rowfile.Cells {
		v = unquoted(v)
	}
	if text := string(r.value(v)); v.Type == gjson.Number && whole(text) {
		return strconv.ParseInt(text, 10, 64)
	}
	return 0, r.bad(fmt.Sprintf("seed is %s", clip(v.Raw)), "write an integer of at most 63 bits, or leave it out")
}

func whole(number string) bool {
	_, err := strconv.ParseInt(number, 10, 64)
	return err == nil
}

// clip returns the beginning of a value, for an error message.
func clip(raw string) string {
	const most = 40
	s := strings.Join(strings.Fields(raw[:min(len(raw), 4*most)]), " ")
	return shorten.Text(s, most, 0)
}
