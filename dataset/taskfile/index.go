package taskfile

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"unsafe"

	"github.com/tidwall/gjson"
	"github.com/zeebo/xxh3"

	"focus/dataset/taskfile/internal/jsontext"
	"focus/dataset/taskfile/internal/rowfile"
	"focus/internal/text/lazyregexp"
)

// indexer finds what a task needs to know about the other rows: their columns, and which rows have the same id. It only
// hashes the rows, which is many times faster than making their tasks.
type indexer struct {
	set    *Set
	file   *file
	hasher jsontext.Hasher
	row    row
	// columns has the names of the columns of all rows, and inFile has the columns of the current file.
	columns map[string]bool
	inFile  map[string]indexedColumn
	// current has the columns of the current row.
	current []indexedColumn
	// ids has a hash of the id of each row.
	ids []uint64
}

// indexedColumn has the name of a column as the file writes it and its normalised name. It says whether the column may
// hold the task's id or its tools.
type indexedColumn struct {
	written, name string
	id, tools     bool
}

func newIndexer(s *Set) *indexer {
	return &indexer{set: s, row: row{config: &s.config}, columns: map[string]bool{}}
}

func (x *indexer) add(b *batch) error {
	for _, r := range b.Rows() {
		if b.file != x.file {
			x.file = b.file
			x.current = nil
			x.inFile = map[string]indexedColumn{}
			x.set.files = append(x.set.files, file{
				path: b.file.path, family: familyOfTasks(b.file), first: len(x.ids),
				pictures: cmp.Or(x.set.config.PictureFolder, defaultPictureFolder(b.file.path)),
			})
		}
		members, err := x.members(r)
		if err != nil {
			return err
		}
		if x.set.firstBase64 == 0 && r.Kind != rowfile.Folder && bytes.Contains(r.Text, []byte(";base64,")) {
			x.set.firstBase64 = len(x.ids)
		}
		x.addRow(r.Kind, members)
	}
	return nil
}

// rowsFromPython matches the temporary file in which the Python package stores tasks that are objects.
var rowsFromPython = lazyregexp.New(`^python-rows-[0-9a-f]{24}(\.table)?\.jsonl$`)

// familyOfTasks returns the name of the data set that a file's tasks record. It keeps the name of a temporary file out
// of the rows of a run.
func familyOfTasks(f *file) string {
	if rowsFromPython.MatchString(filepath.Base(f.path)) {
		return "tasks"
	}
	return f.family
}

// defaultPictureFolder returns where the relative paths of pictures in a file begin.
func defaultPictureFolder(path string) string {
	if rowsFromPython.MatchString(filepath.Base(path)) {
		return "."
	}
	return filepath.Dir(path)
}

// members returns the columns of a row, and adds the names that are new to the index. It adds nothing for a row that is
// not JSON.
func (x *indexer) members(r rowfile.Row) (_ []jsontext.Member, err error) {
	text := unsafe.String(unsafe.SliceData(r.Text), len(r.Text)) // the row is not copied, so only clones of its parts may outlive it
	x.hasher.Inner = nil
	if r.Kind == rowfile.Folder {
		x.hasher.Inner = hashAsText
	}
	members := x.hasher.Members(text)
	if x.lookUp(members) {
		return members, nil
	}
	if _, err := jsontext.Compact(text); err != nil {
		return nil, nil // Set.Task reports this row, so that a job can skip it
	}
	var names []string
	for _, m := range members {
		names = append(names, strings.Clone(m.Name))
	}
	f := &x.set.files[len(x.set.files)-1]
	c := &x.set.config
	if len(x.inFile) == 0 {
		f.spelling, err = c.spellingOf(names, r.Kind)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.path, err)
		}
	}
	isID := among(heads(candidates(c.Columns.ID, c.usualIDs())))
	isTools := among(heads(candidates(c.Columns.Tools, usual.tools)))
	for _, name := range names {
		x.columns[name] = true
		x.inFile[name] = indexedColumn{written: name, name: f.spelling.of(name), id: isID(name), tools: isTools(name)}
	}
	if len(x.columns) > maxColumns {
		return nil, fmt.Errorf("%s: the rows have more than %d different columns: write one object per task, with the same keys in each", r.Origin(f.path), maxColumns)
	}
	x.lookUp(members)
	return members, nil
}

// lookUp finds the columns of a row in the index and stores them in x.current. It reports whether all are known. Most
// rows have the same columns as the row before.
func (x *indexer) lookUp(members []jsontext.Member) bool {
	if slices.EqualFunc(members, x.current, func(m jsontext.Member, c indexedColumn) bool { return m.Name == c.written }) {
		return true
	}
	x.current = x.current[:0]
	for _, m := range members {
		column, known := x.inFile[m.Name]
		if !known {
			return false
		}
		x.current = append(x.current, column)
	}
	return true
}

// maxColumns limits the number of distinct columns in a data set. That bounds the size of a task, whose Row has the
// columns of all rows.
const maxColumns = 10_000

// addRow adds a row to the fingerprint of the data set, and keeps a hash of the row's id.
func (x *indexer) addRow(kind rowfile.Kind, members []jsontext.Member) {
	s, r := x.set, &x.row
	r.columns = r.columns[:0]
	for i, m := range members {
		column := x.current[i]
		members[i].Name = column.name
		if isBlank(kind, m.Value) {
			// An empty cell of CSV counts as null, like a key that a row of JSON does not have.
			members[i].Hash = 0
		}
		// Parsing is slow, so only the columns that are looked at below are parsed.
		needed := column.id || column.tools && !s.hasTools
		if needed && members[i].Hash != 0 {
			r.columns = append(r.columns, member{column.name, gjson.Parse(m.Value)})
		}
	}
	hash := jsontext.Sum(members)
	s.fingerprint = jsontext.Chain(s.fingerprint, hash)
	if s.config.Solved != "" {
		// A task without an id gets one from its columns, except the solved conversation. So two rows that differ only
		// in their solved conversations have the same id, and must be found as a repeat.
		hash = jsontext.Sum(slices.DeleteFunc(slices.Clone(members), func(m jsontext.Member) bool { return sameName(m.Name, s.config.Solved) }))
	}
	r.columns = sortMembers(r.columns)
	if len(r.columns) > 0 {
		if id, _, _ := r.id(); id != "" { // Set.Task reports an invalid id later
			hash = xxh3.HashString(string(id))
		}
		if !s.hasTools {
			_, tools := r.pick(s.config.Columns.Tools, usual.tools)
			s.hasTools = strings.Contains(tools.Raw, "{")
		}
	}
	x.ids = append(x.ids, hash)
}

func (x *indexer) finish() {
	x.set.columns = slices.Sorted(maps.Keys(x.columns))
	x.set.firstWithID = firstOccurrences(x.ids)
	if name := x.set.config.Solved; name != "" {
		x.set.columns = slices.DeleteFunc(x.set.columns, among([]string{name}))
		x.set.solvedColumn = len(x.set.columns) < len(x.columns)
	}
}

// firstOccurrences returns for each hash the index of its first occurrence, or nil if all differ. Its own hash table
// has only positions, because a map would need several times the memory.
func firstOccurrences(hashes []uint64) []int32 {
	table := make([]int32, len(hashes)*3/2+1) // each slot has a position plus 1, or 0 if it is free
	first := make([]int32, len(hashes))
	repeats := false
	for i, hash := range hashes {
		slot := int(hash % uint64(len(table)))
		for table[slot] != 0 && hashes[table[slot]-1] != hash {
			slot = (slot + 1) % len(table)
		}
		if table[slot] == 0 {
			table[slot] = int32(i + 1)
		}
		first[i] = table[slot] - 1
		repeats = repeats || int(first[i]) != i
	}
	if !repeats {
		return nil
	}
	return first
}
