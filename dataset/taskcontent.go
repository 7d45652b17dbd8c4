package dataset

import (
	"cmp"
	"slices"

	"github.com/tidwall/gjson"

	"focus/internal/task/taskcontent"
	"focus/rollout"
)

// contentReader finds what the rows of a tree say about its task.
type contentReader struct {
	tree rollout.TreeID
	task taskcontent.Task
	// hasOutlines says that the run stores outlines, and so also the rows of its tasks.
	hasOutlines bool
}

// read sets the content of a tree from the rows of one of its rollouts. Mostly the first rollout has all of it.
func (r *contentReader) read(t *TreeEntry, rows []*Sample) {
	last := rows[len(rows)-1]
	isFirst := r.tree != t.ID
	if !isFirst && len(r.task.Prompt) > 0 {
		return
	}
	var outline gjson.Result
	if v := last.Info.Volatile; v != nil {
		outline = gjson.ParseBytes(v.Outline)
	}
	if isFirst {
		task := last.Info.Task
		r.tree = t.ID
		r.task = taskcontent.Task{ID: string(last.TaskID), Truth: string(task.Truth), Meta: string(task.Meta), Row: outline.Get("row").Raw}
		if outline.Exists() {
			r.hasOutlines = true
			r.task.Seed = new(task.Seed)
		}
	}
	switch {
	case last.Info.Hinted: // a hint can stand in the prompt
	case outline.Exists():
		r.task.Prompt = withoutTurns(promptOfOutline(outline, rows), int(last.GivenTurns))
	default:
		r.task.Prompt = promptOfRows(rows)
	}
	if isFirst || len(r.task.Prompt) > 0 {
		t.Content = taskcontent.Of(r.task)
	}
}

// promptOfOutline returns the messages before the first sampled reply, as they were before any context manager has
// changed them. It returns nil if the outline does not fit the rows.
func promptOfOutline(outline gjson.Result, rows []*Sample) (prompt []gjson.Result) {
	length := int(outline.Get("prompt").Int())
	for _, piece := range outline.Get("messages").ForEach {
		if len(prompt) >= length {
			break
		}
		if message := piece.Get("message"); message.Exists() {
			prompt = append(prompt, message)
			continue
		}
		row := int(piece.Get("row").Int())
		if row < 0 || row >= len(rows) {
			return nil
		}
		quoted, _ := within(gjson.ParseBytes(rows[row].Messages).Array(), int(piece.Get("start").Int()), int(piece.Get("end").Int()))
		prompt = append(prompt, quoted...)
	}
	prompt, _ = within(prompt, 0, length)
	return prompt
}

// promptOfRows returns the prompt of a rollout that has no outline, from the first row of its main agent.
func promptOfRows(rows []*Sample) []gjson.Result {
	at := slices.IndexFunc(rows, func(s *Sample) bool { return s.Agent == "" && !s.isUntrainedFold() })
	row := rows[max(0, at)]
	prompt := withoutTurns(gjson.ParseBytes(row.Messages).Array(), int(row.GivenTurns)+row.countReplies())
	// If the notes have a row of their own before this one, they stand in a message of the user after the task.
	folded := len(rows[0].Info.Turns) > 0 && rows[0].Info.Turns[0].Fold != nil
	isOfUser := func(i int) bool { return rollout.Role(prompt[i].Get("role").Str) == rollout.RoleUser }
	for folded && len(prompt) > 1 && isOfUser(len(prompt)-1) && isOfUser(len(prompt)-2) {
		prompt = prompt[:len(prompt)-1]
	}
	return prompt
}

// withoutTurns returns a conversation without its last turns. It returns nil if there are fewer, as after a fold.
func withoutTurns(messages []gjson.Result, turns int) []gjson.Result {
	for len(messages) > 0 && turns > 0 {
		last := messages[len(messages)-1]
		turns -= oneIf(rollout.Role(last.Get("role").Str) == rollout.RoleAssistant)
		messages = messages[:len(messages)-1]
	}
	return messages
}

// applyJobToContents takes the job's system message out of each content, and the prompt out of the content of each task
// that an agent program has played. A run without outlines keeps those prompts, because it has no rows of tasks that
// could take their place.
func (b *indexer) applyJobToContents() {
	job := gjson.ParseBytes(b.at.Samples.Metadata.Config)
	players := map[string]string{"": job.Get("player.kind").Str}
	systems := map[string]string{"": job.Get("tasks.system").Str}
	for _, source := range job.Get("mix").ForEach {
		systems[source.Get("name").Str] = cmp.Or(source.Get("tasks.system").Str, systems[""])
		players[source.Get("name").Str] = players[""]
		if own := source.Get("player.kind"); own.Exists() {
			players[source.Get("name").Str] = own.Str
		}
	}
	for i := range b.Trees {
		t := &b.Trees[i]
		t.Content = taskcontent.Content(t.Content).WithoutSystem(systems[t.Source])
		if player := players[t.Source]; b.content.hasOutlines && player != "" && player != "agent" {
			t.Content = taskcontent.Content(t.Content).OfProgram()
		}
	}
}

// sourceAndID is what a run calls a task. Tasks with another content can have the same one.
type sourceAndID struct {
	source string
	id     rollout.TaskID
}
