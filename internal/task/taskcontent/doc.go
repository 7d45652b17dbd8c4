// Package taskcontent says when two tasks are equal. Their ids cannot say so: calculator-1-15 is the id of a held-out
// problem in one run, and of a training problem in the next.
//
// Two tasks are equal if all of this holds:
//
//  1. They have the same ground truth and the same columns. The order of keys and columns that are null do not
//     matter, and the text "9" equals the number 9.
//  2. They have the same prompt, with its few-shot examples and pictures. A system message counts, because a row
//     can bring a document in it. Only that of the job's tasks.system does not: see [Content.WithoutSystem]. A task
//     without a row brings none, so its system messages count only in a prompt that has no other message.
//  3. If a task has no ground truth and no columns, or its prompt is not known, their rows are the same but for the id.
//  4. They have the same seed, if the row names one or the task is nothing but a seed.
//
// A part that is not known for one of the tasks is not compared. For example, runs before release 0.6.0 store no rows.
//
// Within one run or one command, rule 2 does not apply, because an environment can write a date or a random name into
// each opening. Only the rows, columns and seeds are compared: see [Content.WithoutPrompt] and [Numbering].
//
// Example:
//
//	a := taskcontent.Of(taskcontent.Task{Truth: `9`, Prompt: asked})
//	b := taskcontent.Of(taskcontent.Task{Truth: `"9"`, Prompt: asked})
//	a.Equal(b) // true
//
// The package reads no run. The index of package dataset has the content of each task.
package taskcontent
