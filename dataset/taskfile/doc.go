// Package taskfile reads the tasks of data sets that people already have: JSONL, JSON lists,
// CSV, TSV, Parquet and Arrow, from files, folders or the Hugging Face hub, and task folders.
//
// Invariants:
//
//  1. The format is found by the content of a file, never by its name.
//  2. [Open] reads every row that it was asked for, or it returns an error that names the file.
//  3. The same rows give the same ids, seeds, Truth and Meta from every format, and in any order
//     of reading. For this, these are normalised: the keys of objects are sorted, 1.0 is
//     written as 1, and keys whose value is null are left out.
//  4. Row and Original have the values as the file has them. Row has every column of the data
//     set; one that this row does not have is null, and Original leaves it out. The bytes of a picture are a data URL.
//     NaN and bytes that are no text are null. Infinity is 1e999, which Python reads as infinity. Meta has sha256:HASH for a picture's bytes.
//  5. An error about a row is a [RowError]. It names the file and the line, or the number of
//     the row, from 1. The other rows can still be read.
//  6. A guess that changes what the model sees is in [Set.Notes], with the key that decides.
//     If it makes a task wrong, it is in [Set.Mistakes] too.
//
// [Columns] says which columns a task is made from. To read the first 100 tasks:
//
//	table, err := taskfile.Read(ctx, "train.parquet", taskfile.Options{Count: 100})
//
// A [Set] needs little memory, however many rows it has:
//
//	set, err := taskfile.Open(ctx, taskfile.Config{Paths: []string{"data/*.jsonl"}})
//	if err != nil {
//		return err
//	}
//	defer set.Close()
//	last, err := set.Task(set.Len() - 1)
//
// The package does not shuffle, repeat or mix tasks.
//
// # Details of formats
//
// CSV may be separated by comma, tab, semicolon or |, in UTF-8, or in UTF-16 with a byte order mark. A title
// above the header, empty rows, repeated headers and columns without a name are left out. A row
// with another number of cells than the header is a bad row.
//
// In Parquet, each column of each row group must have as many rows as the footer says, and page
// checksums are verified. Decimals become numbers, maps objects, and a 32-bit float its shortest
// decimal number.
//
// With [Config].Terminal, a row of Parquet or Arrow whose column task_binary has a tar or tar.gz archive
// is the task folder in that archive. Its id is the column path.
package taskfile
