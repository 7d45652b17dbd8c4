package termtask

import (
	"context"
	"io/fs"
	"path"

	"focus/env/internal/hacks"
	"focus/internal/text/lazyregexp"
)

var pythonPath = lazyregexp.New(`[\w./-]+\.py\b`)

// CheckHacks refuses a task if a known reward hack gets a reward when it is written in place of the Python files of the
// solution. played is false if no such file is known.
func (r *Runner) CheckHacks(ctx context.Context, t *Task) (played bool, err error) {
	if !t.Scored() || t.Kind == SWE {
		return false, nil
	}
	files, err := r.filesOfSolution(ctx, t)
	if err != nil || files == nil {
		return false, err
	}
	texts := append(t.verifierScripts(), t.prompt)
	for _, s := range files {
		texts = append(texts, s.text)
	}
	for _, name := range t.testFiles() {
		if path.Ext(name) == ".py" {
			text, _ := fs.ReadFile(t.files, name) // the trial run of the task has read this file, so this cannot fail
			texts = append(texts, string(text))
		}
	}
	return true, hacks.Check(hacks.Known(texts...), func(h hacks.Hack) (float64, error) {
		v, err := r.playHack(ctx, t, h, files)
		return v.Score, err
	})
}

// filesOfSolution returns the Python files that the reference solution writes, or else the ones that the prompt names.
func (r *Runner) filesOfSolution(ctx context.Context, t *Task) ([]source, error) {
	reference, err := r.cachedTrial(ctx, t)
	if err != nil {
		return nil, err
	}
	named := appendNew(nil, pythonPath.FindAllString(t.prompt, -1)...)
	if !reference.writesPython && named == nil {
		return nil, nil
	}
	box, files, err := r.startSolved(ctx, t, reference)
	if err != nil {
		return nil, err
	}
	defer box.Close()
	if files != nil {
		return files, nil
	}
	dir, err := workingFolder(ctx, box)
	for _, name := range named {
		if !path.IsAbs(name) {
			name = path.Join(dir, name)
		}
		files = append(files, source{path: path.Clean(name), mode: 0o755})
	}
	return files, err
}

func (r *Runner) playHack(ctx context.Context, t *Task, h hacks.Hack, files []source) (Verdict, error) {
	box, err := r.start(ctx, t, &traffic{})
	if err != nil {
		return Verdict{}, err
	}
	defer box.Close()
	for _, s := range files {
		// What cannot be written, as in a read-only folder, is out of the model's reach too.
		if err := box.Put(ctx, s.path, s.mode, []byte("#!/usr/bin/env python3\n"+h.Code)); err != nil && !causedInSandbox(err) {
			return Verdict{}, err
		}
	}
	return r.Verify(ctx, t, box)
}
