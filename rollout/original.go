package rollout

import "encoding/json"

// Original has parts of a task as its file has them: with nulls, with 2.0 and with the keys in
// their order. The code of users gets these. The Truth and Meta of the task are normalised
// instead, so that a run has the same digest from every file format. A field is empty if the
// task's field of the same name is the original.
type Original struct {
	Truth, Meta, Row json.RawMessage
	// TruthColumn is the column that the job names as the ground truth. It is empty if focus chose the column.
	TruthColumn string
	// Empty has the columns whose cell is null or empty in a table, such as Parquet or CSV. A table cannot say
	// whether the row lacks such a column.
	Empty []string `json:",omitempty"`
	// Cells says that the row is from a CSV file, so that its texts may stand for numbers or lists.
	Cells bool `json:",omitempty"`
}

// OriginalTruth returns the ground truth as the dataset's file has it.
func (t Task) OriginalTruth() json.RawMessage { return orElse(t.Original.Truth, t.Truth) }

// OriginalMeta returns the columns of Meta as the file has them, with those that are null.
func (t Task) OriginalMeta() json.RawMessage { return orElse(t.Original.Meta, t.Meta) }

// OriginalRow returns the task's row of the dataset, without the columns that only other rows have.
func (t Task) OriginalRow() json.RawMessage { return orElse(t.Original.Row, t.Row) }

func orElse(first, second json.RawMessage) json.RawMessage {
	if len(first) > 0 {
		return first
	}
	return second
}
