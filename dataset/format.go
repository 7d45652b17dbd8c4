package dataset

import "focus/rollout"

// FormatVersion is the format of a new run, unless it repeats large values; see [LargeColumns.Format].
// Readers accept these formats:
//
//	1  the first
//	2  samples have anchor_logprobs; it is null in files without the column
//	3  samples have trained_rollouts and tools, and the tool calls in messages have the form
//	   that chat templates read. [Sample] describes what readers see of older files
//	4  samples have agent, given_turns, teacher_logprobs and arrays, and nodes have note. The
//	   digest covers every byte of a list
//	5  samples, nodes and messages have pictures
//	6  like 5, and the task in info can have references to large values
const FormatVersion = 6

const (
	oldestFormat = 1
	// firstOnce is the first format that stores large values once.
	firstOnce = 6
	// repeatingFormat is FormatVersion with large values in each row. No older format is written.
	repeatingFormat = FormatVersion - 1
)

// since has the first format of each column that the oldest format does not
// have.
var since = map[string]int{
	anchorColumn: 2, trainedColumn: 3, toolsColumn: 3,
	agentColumn: 4, "given_turns": 4, rollout.ArrayTeacherLogprobs: 4, "arrays": 4, noteColumn: 4,
	picturesColumn: 5,
}

// storageOf returns how the runs of a format store large values. It is the rule for the format's number.
//
// From 5 on, formats come in pairs with the same columns. The odd one repeats large values, and the even one after it
// stores them once. A resumed run has nothing but its number to tell which it began with.
//
// The columns of a released format never change, nor do the fields of their structs, because its readers would call
// the files damaged. So the next column raises [FormatVersion] by 2, and has the odd number in since. Further columns join
// it until it is released. The Python package lists the formats that it reads in _FORMATS of run.py.
func storageOf(format int) LargeColumns {
	if format >= firstOnce && format%2 == 0 {
		return largeOnce
	}
	return largeRepeated
}

// readable reports whether this package can read a format.
func readable(format int) bool { return format >= oldestFormat && format <= FormatVersion }
