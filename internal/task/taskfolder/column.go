package taskfolder

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
	"unsafe"

	"github.com/tidwall/gjson"
)

// Column is the column of a row with the files of its folder.
const Column = "task_folder"

// storedFile is an entry of [Column]. A file that is UTF-8 has Text, so that a person can read the row. Others have Binary.
type storedFile struct {
	Path   string      `json:"path"`
	Mode   fs.FileMode `json:"mode"`
	Folder bool        `json:"folder,omitempty"`
	Link   string      `json:"link,omitempty"`
	Text   escaped     `json:"text,omitempty"`
	Binary escaped     `json:"base64,omitempty"`
}

// pieceBytes is how much of a file is encoded at a time.
const pieceBytes = 64 << 10

// Open returns the files in a value of [Column], without those that a .harborignore leaves out. They share the
// memory of column, and are decoded while they are read.
func Open(column string) (fs.FS, error) {
	var entries []storedFile
	if err := json.Unmarshal(unsafe.Slice(unsafe.StringData(column), len(column)), &entries); err != nil {
		return nil, fmt.Errorf("%s is no list of files: %w", Column, err)
	}
	files := make([]file, len(entries))
	for i, e := range entries {
		// This pass also refuses a damaged file before a rollout needs it.
		size, err := io.Copy(io.Discard, e.content())
		if err != nil {
			return nil, fmt.Errorf("%s: the base64 of %s: %w", Column, e.Path, err)
		}
		open := func() (io.ReadCloser, error) { return io.NopCloser(e.content()), nil }
		files[i] = file{path: e.Path, mode: e.Mode.Perm(), folder: e.Folder, link: e.Link, size: size, open: open}
	}
	return checkedTree(files)
}

// WithoutFiles returns a row whose [Column] is an empty list, if it has that column.
func WithoutFiles(row []byte) []byte {
	files := gjson.Get(unsafe.String(unsafe.SliceData(row), len(row)), Column) // GetBytes would copy the files
	if files.Index == 0 {
		return row
	}
	return slices.Concat(row[:files.Index], []byte("[]"), row[files.Index+len(files.Raw):])
}

func (e storedFile) content() io.Reader {
	text := &unescaper{rest: e.Text}
	if e.Binary == nil {
		return text
	}
	return io.MultiReader(base64.NewDecoder(base64.StdEncoding, &unescaper{rest: e.Binary}), text)
}

// escaped is what stands between the quotes of a JSON string.
type escaped []byte

// UnmarshalJSON keeps a part of the input, which [Open] never changes.
func (s *escaped) UnmarshalJSON(value []byte) error {
	switch value[0] {
	case '"':
		*s = value[1 : len(value)-1]
	case 'n': // null
	default:
		return fmt.Errorf("the content %.20s is no text", value)
	}
	return nil
}

// unescaper reads the text of a valid JSON string. It allocates nothing, because garbage counts towards the peak
// of memory too.
type unescaper struct {
	rest escaped
	// pending is what has not been read of the character in char.
	pending []byte
	char    [utf8.UTFMax]byte
}

func (u *unescaper) Read(p []byte) (n int, err error) {
	for n < len(p) {
		switch {
		case len(u.pending) > 0:
			copied := copy(p[n:], u.pending)
			u.pending = u.pending[copied:]
			n += copied
		case len(u.rest) == 0:
			return n, io.EOF
		case u.rest[0] == '\\':
			u.pending = utf8.AppendRune(u.char[:0], u.escape())
		default:
			plain, _, _ := bytes.Cut(u.rest[:min(len(u.rest), len(p)-n)], []byte{'\\'})
			u.rest = u.rest[len(plain):]
			n += copy(p[n:], plain)
		}
	}
	return n, nil
}

// escape takes the escape with which rest begins.
func (u *unescaper) escape() rune {
	const short, long = len(`\n`), len(`\u0000`)
	if i := strings.IndexByte(`"\/bfnrt`, u.rest[1]); i >= 0 {
		u.rest = u.rest[short:]
		return rune("\"\\/\b\f\n\r\t"[i])
	}
	first := hexRune(u.rest[short:long])
	u.rest = u.rest[long:]
	if !bytes.HasPrefix(u.rest, []byte(`\u`)) {
		return first
	}
	// Python writes an emoji as a pair, such as \ud83d\ude00.
	pair := utf16.DecodeRune(first, hexRune(u.rest[short:long]))
	if pair == utf8.RuneError {
		return first
	}
	u.rest = u.rest[long:]
	return pair
}

func hexRune(digits []byte) rune {
	var b [2]byte
	_, _ = hex.Decode(b[:], digits) // the string is valid
	return rune(b[0])<<8 | rune(b[1])
}

// columnWriter appends a value of [Column] to row. It holds no more than a piece of a file beside it.
type columnWriter struct {
	row   []byte
	piece []byte
	// quoted gets what encoder writes.
	quoted  bytes.Buffer
	encoder *json.Encoder
}

// appendColumn appends the files, and leaves room for the end of the row.
func appendColumn(row []byte, files []file) ([]byte, error) {
	const punctuation = 64
	room := punctuation
	for _, f := range files {
		room += punctuation + len(f.path) + len(f.link) + maxEscaped(int(f.size))
	}
	w := &columnWriter{row: append(slices.Grow(row, room), '['), piece: make([]byte, pieceBytes)}
	w.encoder = json.NewEncoder(&w.quoted)
	w.encoder.SetEscapeHTML(false)
	for i, f := range files {
		if i > 0 {
			w.row = append(w.row, ',')
		}
		if err := w.add(f); err != nil {
			return nil, err
		}
	}
	return append(w.row, ']'), nil
}

// maxEscaped returns how long the text of a large file may be in JSON. A zero byte takes six bytes there, so a
// file of zeros is written as base64.
func maxEscaped(size int) int { return size + size/2 }

// encode returns a value as JSON, without its last byte, which closes it. It is valid until the next call.
func (w *columnWriter) encode(v any) []byte {
	w.quoted.Reset()
	_ = w.encoder.Encode(v) // it has only texts and numbers
	return w.quoted.Bytes()[:w.quoted.Len()-len("}\n")]
}

func (w *columnWriter) add(f file) error {
	w.row = append(w.row, w.encode(storedFile{Path: f.path, Mode: f.mode, Folder: f.folder, Link: f.link})...)
	if f.size > 0 {
		before := len(w.row)
		err := f.read(func(content io.Reader) error { return w.addText(content, int(f.size)) })
		if errors.Is(err, errNoText) {
			w.row = w.row[:before]
			err = f.read(w.addBinary)
		}
		if err != nil {
			return err
		}
	}
	w.row = append(w.row, '}')
	return nil
}

var errNoText = errors.New("it is no text")

func (w *columnWriter) addText(content io.Reader, size int) error {
	w.row = append(w.row, `,"text":"`...)
	limit := len(w.row) + maxEscaped(size)
	for kept := 0; ; {
		n, err := io.ReadFull(content, w.piece[kept:])
		last := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
		if err != nil && !last {
			return err
		}
		piece := w.piece[:kept+n]
		whole := len(piece)
		if !last {
			// The last character may be cut, so it goes into the next piece.
			whole--
			for whole > len(piece)-utf8.UTFMax && !utf8.RuneStart(piece[whole]) {
				whole--
			}
		}
		if !utf8.Valid(piece[:whole]) {
			return errNoText
		}
		text := w.encode(string(piece[:whole]))[len(`"`):]
		if size > pieceBytes && len(w.row)+len(text) > limit {
			return errNoText
		}
		w.row = append(w.row, text...)
		if last {
			w.row = append(w.row, '"')
			return nil
		}
		kept = copy(w.piece, piece[whole:])
	}
}

func (w *columnWriter) addBinary(content io.Reader) error {
	w.row = append(w.row, `,"base64":"`...)
	for {
		// Only a multiple of three bytes needs no padding.
		n, err := io.ReadFull(content, w.piece[:pieceBytes/3*3])
		w.row = base64.StdEncoding.AppendEncode(w.row, w.piece[:n])
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			w.row = append(w.row, '"')
			return nil
		}
		if err != nil {
			return err
		}
	}
}
