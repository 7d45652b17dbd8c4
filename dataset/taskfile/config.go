package taskfile

import (
	"io"

	"focus/internal/fault/notice"
)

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
	// PromptOptional says that the environment can write the prompt. If the files have no column for the prompt, their
	// tasks then have only the system message, or no message.
	PromptOptional bool
	// Choices is the column with the options that are added to the prompt, or "none". Empty means that options are
	// added if the row looks like a multiple-choice question whose prompt lacks them.
	Choices string
	// Prefill says whether a last message of the assistant stays in the task, for the model to continue. Nil means that
	// it is cut off, with a warning.
	Prefill *bool
	// Solved is the column with a conversation that solves the task. The column is removed from all other fields of the
	// task.
	Solved string
	// IgnoreMedia gives the model only the text of rows with pictures, video or sound. Without it, tasks have their
	// pictures, and a row with video or sound is refused.
	IgnoreMedia bool
	// DownloadPictures fetches a picture that a row gives as an address. Without it, such a row is refused.
	DownloadPictures bool
	// PictureFolder is where relative paths of pictures begin. Empty means the folder of the row's file.
	PictureFolder string
	// textParts refuses a message that has an image among its parts. [Read] sets it, because its caller has not asked
	// to drop images.
	textParts bool
	// Code says that replies are run against the tests of their row. A prompt that comes from one text column is then
	// extended to say what form the code must have.
	Code bool
	// Terminal says that the tasks are played in a terminal. Paths can then be task folders of Harbor or
	// Terminal-Bench, and the columns of SWE-bench are known.
	Terminal bool
	// Notice gets a line about each download, and the warnings about it. Nil means none.
	Notice io.Writer
	// Warnings is the channel of a job, which then gets the warnings in place of Notice. It is nil outside a job.
	Warnings *notice.Channel
}
