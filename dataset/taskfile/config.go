package taskfile

import "io"

// Config says where the rows of a [Set] are and how they become tasks.
type Config struct {
	// Paths are read one after the other. Each is a file, a folder, a pattern such as
	// data/*.parquet, or hf://datasets/OWNER/NAME.
	Paths []string
	// Subset and Split choose from a folder or a data set on the hub. Empty means the default
	// subset, and the split train or else the only one. Split also names a list in a JSON object.
	Subset, Split string
	Options
	// JSONColumns are the columns of CSV files whose cells are JSON. All others are texts.
	JSONColumns []string
	// Header names the columns of CSV files that have no header.
	Header []string
	// Quotes says whether quotes enclose cells of CSV files. Nil means that they do, unless the first
	// lines of a TSV file show otherwise.
	Quotes *bool
	// System is the system message of each row that has none.
	System string
	// Choices is the column with the options that are added to the prompt, or "none". Empty
	// means that they are added if the row looks like a multiple-choice question without them.
	Choices string
	// Prefill says whether a last message of the assistant stays in the task, for the model to
	// continue. Nil means that it is cut off with a note.
	Prefill *bool
	// Solved is the column with a conversation that solves the task. Tasks have it in no other field.
	Solved string
	// IgnoreMedia accepts rows with pictures, video or sound. The model gets only their text.
	IgnoreMedia bool
	// Code says that replies are run against the tests of their row. A prompt that is the text of one
	// column then also says what form the code must have.
	Code bool
	// Terminal says that the tasks are played in a terminal. Paths can then be task folders of Harbor or
	// Terminal-Bench, and the columns of SWE-bench are known.
	Terminal bool
	// Notice gets a line about each download. Nil means none.
	Notice io.Writer
}
