// Package rowfile reads the rows of one file as JSON objects: JSONL, JSON lists, CSV, TSV,
// Parquet and Arrow.
//
// Invariants:
//
//  1. The format is found by the content of a file, never by its name.
//  2. [Reader.Read] passes on every row, or it returns an error that names the file.
//  3. A row that is wrong but does not hide where the next one begins is passed on too, so
//     that a job can skip it. The JSON of text files is not checked here.
package rowfile
