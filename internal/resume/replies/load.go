package replies

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// load reads all files of a folder in order, from a bookmark on. It returns the number of the next file.
func (l *Log) load(dir string, by origin, from Bookmark) (int, error) {
	paths, next, err := logsIn(dir)
	if err != nil {
		return 0, err
	}
	for _, path := range paths {
		if err := l.loadFile(path, by, from); err != nil {
			return 0, err
		}
	}
	if by == earlier {
		l.earlierFiles = paths
	}
	return next, nil
}

// logsIn returns the files of a folder in order, and the number of the next one.
func logsIn(dir string) (paths []string, next int, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, 0, fmt.Errorf("open the log of replies: %w", err)
	}
	for _, e := range entries {
		var n int
		if _, err := fmt.Sscanf(e.Name(), "%06d.log", &n); err != nil || e.Name() != fileName(n) {
			continue
		}
		paths, next = append(paths, filepath.Join(dir, e.Name())), n+1
	}
	return paths, next, nil
}

func fileName(n int) string { return fmt.Sprintf("%06d.log", n) }

// loadFile adds the entries of a file to the index. Damage is not an error.
func (l *Log) loadFile(path string, by origin, from Bookmark) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("open the log of replies: %w", err)
	}
	info, err := f.Stat()
	if err != nil {
		return errors.Join(fmt.Errorf("open the log of replies: %w", err), f.Close())
	}
	number, _ := strconv.Atoi(strings.TrimSuffix(filepath.Base(path), ".log")) // logsIn has checked the name
	l.unsettled.nameFile(len(l.files), number)
	needed, skipped := withoutEntriesBefore(f, from.neededFrom(number, info.Size()), info.Size())
	entries := 0
	header, read := scan(needed, func(n name, p place) {
		p.offset += skipped
		if by == another && p.kind == kindSent && l.index[n.task][n.request].answers() {
			return // one run was stopped during this request, but another one has its reply
		}
		p.file, p.origin = int16(len(l.files)), by
		l.put(n, p)
		entries++
	})
	if header != nil && header.Format != Format {
		return errors.Join(fmt.Errorf("%s has format %d, but this focus reads format %d: use the focus that wrote it, or delete the file so that its replies are asked for again", path, header.Format, Format), f.Close())
	}
	if header != nil {
		read += skipped
	}
	if lost := info.Size() - read; lost > 0 {
		l.lost = append(l.lost, Loss{File: path, Bytes: lost, Size: info.Size()})
	}
	if header != nil && (entries > 0 || skipped > 0) {
		l.differences = append(l.differences, header.Differences(l.header)...)
	}
	if entries == 0 {
		return f.Close()
	}
	l.files = append(l.files, f)
	return nil
}
