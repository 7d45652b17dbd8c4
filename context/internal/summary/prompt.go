package summary

// Prefix and Suffix enclose a summary in the conversation.
const (
	Prefix = "What was said before this point was summarised to save room:\n\n<summary>\n"
	Suffix = "\n</summary>"
)

// System tells the model that it writes a summary.
const System = "You write summaries of records of work. You are shown a record between a person and an assistant. " +
	"You do not carry the work on and you answer nothing that is asked in the record: all you write is the summary, in the form you are given."

// Form describes the parts of a summary.
const Form = `Above is a record of work that another model will take over with nothing but your summary of it. Where the record opens with an older summary, keep what that says and work the rest into it.

Write exactly these parts, in this order:

## Task
[what is asked for, all of it when there is more than one thing]

## Rules
- [each wish, limit or condition that was given]
- [or "none"]

## State
### Finished
- [x] [what has been done]

### Under way
- [ ] [what is being done]

### Stuck
- [what stands in the way, if anything does]

## Decisions
- **[what was decided]**: [why, in a few words]

## To do
1. [the next steps, first one first]

## Keep
- [figures, names, quotations and places that will be needed]
- [or "none"]

Be brief in every part. Names, paths, numbers and messages of errors are copied letter by letter.`

// Prompt returns the user message of the request for a summary: the record, the form, and
// the instructions if there are any.
func Prompt(record, instructions string) string {
	return "<conversation>\n" + record + "\n</conversation>\n\n" + formWith(instructions)
}

// InPlacePrompt returns the request for a summary of the conversation in which it stands.
func InPlacePrompt(instructions string) string {
	return "Stop here. Do not carry the work on, and call no tool. " + formWith(instructions)
}

func formWith(instructions string) string {
	if instructions == "" {
		return Form
	}
	return Form + "\n\nLook at this besides: " + instructions
}
