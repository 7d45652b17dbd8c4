package rowfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/klauspost/compress/zstd"
)

// Accepted lists the supported file formats. It ends the errors about files of other formats.
const Accepted = "tasks can come from JSONL, a JSON list, CSV, TSV (all also .gz and .zst), Parquet, Arrow, or a folder with such files"

// Kind says what a row was made from.
type Kind byte

const (
	// Line is a line of JSONL.
	Line Kind = iota
	// Item is an entry of a JSON list.
	Item
	// Columnar is a row of Parquet or Arrow. Its objects have null for the keys of other rows.
	Columnar
	// Cells is a line of CSV or TSV. An empty text can mean that there is no value.
	Cells
	// BadCells is a line of CSV or TSV that does not fit the header. Its text is the reason.
	BadCells
	// Folder is a task folder, and BadFolder one that cannot be read. The text of a BadFolder is the reason.
	Folder
	BadFolder
)

// Row is one row of a file.
type Row struct {
	Kind Kind
	// At is the row's line number in JSONL, CSV and TSV. In a JSON list, Parquet and Arrow it is the number of the row.
	// Both count from 1.
	At int
	// Text is the row as JSON. It is valid until the next row.
	Text []byte
}

// Origin returns the place of the row for messages.
func (r Row) Origin(path string) string {
	isFolder := r.Kind == Folder || r.Kind == BadFolder
	if isFolder && r.At == 0 {
		return path
	}
	// A task folder with a row number was packed in that row of a file.
	if r.Kind == Item || r.Kind == Columnar || isFolder {
		return fmt.Sprintf("%s: row %d", path, r.At)
	}
	return fmt.Sprintf("%s:%d", path, r.At)
}

// Reader reads the rows of a file of tasks, in any supported format.
type Reader struct {
	// Use gets each row. Its error ends the reading.
	Use func(Row) error
	// Note is called with a warning for each guess about the file.
	Note func(string)
	// Mistake is called in its place if a task is likely wrong.
	Mistake func(string)
	// Expected reports whether a text is the name of a column that is looked for. It finds the
	// header of a CSV file.
	Expected func(string) bool
	// IsJSON reports whether the cells of a column of a CSV file are JSON instead of texts.
	IsJSON func(string) bool
	// IsPrompt and IsTruth report whether a column can have the prompt or the correct answer.
	IsPrompt, IsTruth func(string) bool
	// PromptOptional says that an object without a column for the prompt can be a row too.
	PromptOptional bool
	// Header names the columns of a CSV file that has no header.
	Header []string
	// Quotes says whether a quote at the beginning of a cell encloses it. Nil means that it does,
	// unless the first lines of a TSV file show otherwise.
	Quotes *bool
	// Key is the key under which a file that is one JSON object has its rows. Empty means that the key is guessed.
	Key string
	// Base64 names a column of Parquet or Arrow whose bytes are written in base64, and not as a text or null.
	Base64 string
	// Pictures says that the bytes of a picture in Parquet or Arrow are written as a data URL, and not as null.
	Pictures bool
}

// headSize is the number of bytes from which the format and the header are found.
const headSize = 256 << 10

// Read reads the rows of a file.
func (r Reader) Read(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	if err := errors.Join(r.read(f), f.Close()); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// These are the first bytes of the binary formats.
const (
	parquetMagic     = "PAR1"
	arrowFileMagic   = "ARROW1"
	arrowStreamMagic = "\xFF\xFF\xFF\xFF"
	gzipMagic        = "\x1F\x8B"
	zstdMagic        = "\x28\xB5\x2F\xFD"
	zipMagic         = "PK\x03\x04"       // .xlsx files begin like this too
	oldOfficeMagic   = "\xD0\xCF\x11\xE0" // the beginning of .xls files
)

func (r Reader) read(f *os.File) error {
	in, head, err := peek(f)
	switch {
	case err != nil:
		return err
	case r.Key != "" && (begins(head, parquetMagic) || begins(head, arrowFileMagic) || begins(head, arrowStreamMagic)):
		return errNoParts
	case begins(head, parquetMagic):
		return recovered(func() error { return r.parquet(f) })
	case begins(head, arrowFileMagic):
		return recovered(func() error { return r.arrowFile(f) })
	case begins(head, arrowStreamMagic):
		return recovered(func() error { return r.arrowStream(in) })
	case begins(head, gzipMagic):
		z, err := gzip.NewReader(in)
		if err != nil {
			return err
		}
		return r.text(z)
	case begins(head, zstdMagic):
		z, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return err
		}
		defer z.Close()
		return r.text(z)
	case begins(head, zipMagic), begins(head, oldOfficeMagic):
		return errors.New("the file is a workbook or a zip archive: save the sheet as CSV, or unpack the archive")
	case begins(head, "version https://git-lfs"):
		return errors.New("the file is only a pointer of Git LFS: get its content with git lfs pull")
	}
	return r.text(in)
}

// peek returns the first bytes of r, and a reader that still has them.
func peek(r io.Reader) (*bufio.Reader, []byte, error) {
	in := bufio.NewReaderSize(r, headSize)
	head, err := in.Peek(headSize)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return in, head, err
}

func begins(head []byte, magic string) bool { return bytes.HasPrefix(head, []byte(magic)) }

// recovered turns a panic into an error. The readers of Arrow and Parquet can panic on a damaged
// file.
func recovered(read func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = unreadable(fmt.Errorf("%v", r))
		}
	}()
	return read()
}

func unreadable(cause error) error {
	return fmt.Errorf("the file is damaged or has a form that focus cannot read (%w): get it again, or write it again with pyarrow", cause)
}
