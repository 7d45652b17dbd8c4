package rundir

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// longestTail is more than the longest line of metrics.jsonl.
const longestTail = 1 << 20

// usualTail holds a whole line of most runs.
const usualTail = 16 << 10

// continueMetrics makes metrics.jsonl, or returns the last progress in it. A line that was cut when the
// process died is removed.
func continueMetrics(path string) (Progress, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return Progress{}, fmt.Errorf("open %s: %w", path, err)
	}
	last, end, err := readLast(f)
	if err == nil {
		err = f.Truncate(end)
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return Progress{}, fmt.Errorf("open %s: %w", path, err)
	}
	return last, nil
}

// readLast returns the last whole line and the offset after it.
func readLast(f *os.File) (p Progress, end int64, err error) {
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return p, 0, err
	}
	// Each scrape comes here, so it reads more only if the lines are long or damaged.
	for length := int64(usualTail); ; length *= 4 {
		from := max(0, size-length)
		p, end, err = lastLineBetween(f, from, size)
		if err != nil || end > from || from == 0 || length >= longestTail {
			return p, end, err
		}
	}
}

// lastLineBetween is [readLast] for a part of the file. end is from if that part has no whole line.
func lastLineBetween(f *os.File, from, to int64) (p Progress, end int64, err error) {
	tail := make([]byte, to-from)
	if _, err := f.ReadAt(tail, from); err != nil {
		return p, 0, err
	}
	for {
		cut := bytes.LastIndexByte(tail, '\n')
		if cut < 0 {
			return Progress{}, from, nil
		}
		begin := bytes.LastIndexByte(tail[:cut], '\n') + 1
		if json.Unmarshal(tail[begin:cut], &p) == nil {
			return p, from + int64(cut) + 1, nil
		}
		p, tail = Progress{}, tail[:begin]
	}
}

// LastProgress returns the last progress of the run in dir, and the time when it was written. Both are
// zero if there is none.
func LastProgress(dir string) (Progress, time.Time, error) {
	f, err := os.Open(filepath.Join(dir, metricsName))
	if errors.Is(err, fs.ErrNotExist) {
		return Progress{}, time.Time{}, nil
	}
	if err != nil {
		return Progress{}, time.Time{}, err
	}
	p, _, err := readLast(f)
	info, serr := f.Stat()
	if err := errors.Join(err, serr, f.Close()); err != nil {
		return p, time.Time{}, err
	}
	return p, info.ModTime(), nil
}

// ProgressOverTime returns at most n lines of metrics.jsonl, spread over the whole run. It reads only a
// small part of a large file, and skips lines that are damaged.
func ProgressOverTime(dir string, n int) ([]Progress, error) {
	f, err := os.Open(filepath.Join(dir, metricsName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	var out []Progress
	for i := range int64(n) {
		from := info.Size() * i / int64(n)
		lines := bufio.NewReader(io.NewSectionReader(f, from, info.Size()-from))
		if from > 0 {
			// The rest of a line that begins before this place.
			if _, err := lines.ReadString('\n'); err != nil {
				break
			}
		}
		line, err := lines.ReadBytes('\n')
		if err != nil {
			break
		}
		var p Progress
		if json.Unmarshal(line, &p) == nil && (len(out) == 0 || p.Elapsed > out[len(out)-1].Elapsed) {
			out = append(out, p)
		}
	}
	return out, nil
}
