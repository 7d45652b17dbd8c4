// Package doctor tests whether a model can be used for rollouts. It plays short
// conversations with the agent loop and the chat template, tokenizer and parser of the
// model. A script writes the replies in the model's own format, so no weights are needed.
// Package trial has those conversations, and lists what they check.
//
// Example:
//
//	report, err := doctor.Examine(ctx, os.DirFS("models/qwen3"), doctor.Options{})
//	if err != nil {
//		return err // the folder cannot be read
//	}
//	fmt.Println(report.Dialect, report.Plays())
//
// [ExamineServer] tests a server and its sampler, and [Rehearse] a whole job on its servers. Only a rehearsal
// with a checkpoint changes anything on a server.
//
// The package does not measure how well a model solves tasks.
package doctor
