package taskfile

import (
	"context"
	"fmt"
	"path/filepath"

	"focus/dataset/taskfile/internal/rowfile"
	"focus/internal/task/taskfolder"
)

// folders returns the task folders that a path stands for, or nil.
func (c *Config) folders(path string) (files []*file, err error) {
	dirs, err := taskfolder.Find(path)
	if dirs != nil && c.Subset+c.Split != "" {
		return nil, fmt.Errorf("%s has task folders, and so no subset or split: remove tasks.subset and tasks.split", path)
	}
	for _, dir := range dirs {
		above, _ := filepath.Abs(filepath.Join(dir, "..")) // the path only names the task's family, so an error does no harm
		files = append(files, &file{path: dir, family: filepath.Base(above), folder: true})
	}
	return files, err
}

// needsTerminal returns an error that tells the user to set `env: terminal` if a path has task folders, and else nil.
func needsTerminal(path string) error {
	if dirs, _ := taskfolder.Find(path); dirs != nil {
		return fmt.Errorf("%s is a task folder, which needs `env: terminal`", dirs[0])
	}
	return nil
}

func (l *loader) readFolder(ctx context.Context, f *file) error {
	c := l.set.config
	l.rowsRead++
	if l.rowsRead <= c.Offset {
		return ctx.Err()
	}
	b := l.newBatch(f)
	write := func(dst []byte) ([]byte, error) { return taskfolder.AppendRow(dst, f.path) }
	if err := b.AddWritten(rowfile.Folder, write); err != nil {
		b.Add(rowfile.Row{Kind: rowfile.BadFolder, Text: []byte(err.Error())})
	}
	if err := send(ctx, l.toIndex, b); err != nil {
		return err
	}
	if l.rowsRead-c.Offset == c.Count {
		return errEnough
	}
	return nil
}
