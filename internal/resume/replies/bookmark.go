package replies

import (
	"bytes"
	"io"
	"os"

	"focus/rollout"
)

// Bookmark is a place in the log before which every entry belongs to a task whose group is in the run. A resumed run
// reads the log from there on. The zero value is the beginning.
type Bookmark struct {
	File   int   `json:"file"`
	Offset int64 `json:"offset"`
	// Resent is the part of [Counts].Resent that only the entries before this place show.
	Resent int64 `json:"resent,omitempty"`
}

func (b Bookmark) isBefore(o Bookmark) bool {
	return b.File < o.File || b.File == o.File && b.Offset < o.Offset
}

// unsettled knows where the entries begin that a later life may need. The methods of a nil one do nothing.
type unsettled struct {
	// from is where this life has begun to read.
	from Bookmark
	// numbers has the number of each file of this run, by its index in Log.files.
	numbers map[int16]int
	// first has the place of the first entry of each task whose group is not in the run.
	first map[uint64]Bookmark
	// resent has the places of the requests that were sent again.
	resent []Bookmark
}

// nameFile says which number the file with an index has.
func (u *unsettled) nameFile(index, number int) {
	if u != nil {
		u.numbers[int16(index)] = number
	}
}

// placeOf returns where an entry is. ok is false for an entry in the log of another run.
func (u *unsettled) placeOf(p place) (at Bookmark, ok bool) {
	if u == nil {
		return at, false
	}
	number, ok := u.numbers[p.file]
	return Bookmark{File: number, Offset: p.offset}, ok
}

// keep says that the task needs the log from p on.
func (u *unsettled) keep(task uint64, p place) {
	at, ok := u.placeOf(p)
	if !ok {
		return
	}
	if _, has := u.first[task]; !has {
		u.first[task] = at
	}
}

// noteResent keeps the place before which a later life must begin to see both entries, and so to count the request.
func (u *unsettled) noteResent(sent, again place) {
	at, ok := u.placeOf(sent)
	if !ok {
		at, ok = u.placeOf(again) // the log of another run is always read whole
	}
	if ok {
		u.resent = append(u.resent, at)
	}
}

// Settle says that the run has the group of a task, or has it with the next [Log.Bookmark] that it stores.
func (l *Log) Settle(task rollout.TaskID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unsettled != nil {
		delete(l.unsettled.first, taskHash(string(task)))
	}
}

// Bookmark returns where the next life must begin to read. It is zero unless the log comes from [Resume].
func (l *Log) Bookmark() Bookmark {
	l.mu.Lock()
	defer l.mu.Unlock()
	u := l.unsettled
	if u == nil {
		return Bookmark{}
	}
	b := Bookmark{File: l.next}
	if l.own != nil {
		b, _ = u.placeOf(l.endOfFile())
	}
	for _, first := range u.first {
		if first.isBefore(b) {
			b = first
		}
	}
	b.Resent = u.from.Resent
	for _, at := range u.resent {
		if at.isBefore(b) {
			b.Resent++
		}
	}
	return b
}

// endOfFile returns the place of the next entry of this life.
func (l *Log) endOfFile() place {
	return place{file: int16(l.ownAt), offset: l.written + int64(len(l.buf))}
}

// Added returns the bytes that this life has added to a log that does not rotate.
func (l *Log) Added() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.RotateBytes > 0 {
		return 0
	}
	return l.written
}

// neededFrom returns the offset from which the file with a number is read.
func (b Bookmark) neededFrom(number int, size int64) int64 {
	switch {
	case number < b.File:
		return size
	case number == b.File:
		return min(b.Offset, size) // the end of the file may have been lost in a crash
	}
	return 0
}

// withoutEntriesBefore returns the header of a file and what follows an offset, and how many bytes lie between them.
// The header is always read, because it says which model has written the file.
func withoutEntriesBefore(f *os.File, offset, size int64) (r io.Reader, skipped int64) {
	whole := io.NewSectionReader(f, 0, size)
	if offset == 0 {
		return whole, 0
	}
	header := readFrame(io.NewSectionReader(f, 0, size), new(bytes.Buffer))
	if header == nil || offset <= int64(len(header)) {
		return whole, 0
	}
	return io.MultiReader(bytes.NewReader(header), io.NewSectionReader(f, offset, size-offset)), offset - int64(len(header))
}
