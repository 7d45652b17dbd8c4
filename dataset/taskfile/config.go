package taskfile

import "io"

// Config says where the rows of a [Set] are and how they become tasks.
type Config struct {
	// Paths are read one after the other. Each is a file, a folder, a pattern such as
	// data/*.parquet, or hf://datasets/OWNER/NAME.
	Paths []string
	// Subset and Split choose from a folder or a data set on the hub. Empty means the default
	// subset, and the split train or else the only one.
	Subset, Split string
	Options
	// JSONColumns are the columns of CSV files whose cells are JSON. All others are texts.
	JSONColumns []string
	// System is the system message of each row that has none.
	System string
	// Choices is the column with the options that are added to the prompt, or "none". Empty
	// means that they are added if the row looks like a multiple-choice question without them.
	Choices string
	// Prefill says whether a last message of the assistant stays in the task, for the model to
	// continue. Nil means that it is cut off with a note.
	Prefill *bool
	// IgnoreMedia accepts rows with pictures, video or sound. The model gets only their text.
	IgnoreMedia bool
	// Notice gets a line about each download. Nil means none.
	Notice io.Writer
}
