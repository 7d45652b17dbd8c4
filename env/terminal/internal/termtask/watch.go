package termtask

import (
	"context"
	_ "embed"
	"errors"
	"regexp"
	"strings"

	"focus/internal/hacks"
	"focus/internal/sandbox"
)

//go:embed focus_watch.py
var watchModule []byte

const (
	watchDir      = "/.focus/watch"
	watchNotes    = watchDir + "/notes"
	maxNotesBytes = 1 << 20
	// startWatch is in the model's own files, so it runs whatever Python, PYTHONPATH or runner the verifier chooses.
	startWatch = "\n__import__('sys').path.append('" + watchDir + "'); __import__('focus_watch').watch()\n"
)

// moduleHead matches what must stay at the top of a Python file: comments, the docstring and imports of __future__.
var moduleHead = regexp.MustCompile(`^\x{FEFF}?(?:\s|#.*|r?"""(?s:.*?)"""|r?'''(?s:.*?)'''|from __future__ import (?:\([^)]*\)|[\w, ]+;? *))*`)

// sighting is a line of focus_watch.py. test is empty for a hack that is not bound to one.
type sighting struct{ hack, test string }

// watchedRun is a run of the verifier in which the hacks of some files fail.
type watchedRun struct {
	report
	seen []sighting
}

// verifyWatched runs the verifier with focus_watch.py. It changes the files, so its reward must never count.
func (r *Runner) verifyWatched(ctx context.Context, t *Task, box *sandbox.Box, files []source) (run watchedRun, err error) {
	watched := *t
	watched.test = func(ctx context.Context, box *sandbox.Box) (report, error) {
		if err := putWatch(ctx, box, files); err != nil {
			return report{}, err
		}
		got, testErr := t.test(ctx, box)
		notes, err := box.Get(ctx, watchNotes, maxNotesBytes)
		for line := range strings.Lines(string(notes)) {
			hack, test, _ := strings.Cut(strings.TrimSpace(line), " ")
			// The model's code can write to this file too, and the name becomes that of a metric.
			if whatCodeDid[hack] != "" {
				run.seen = append(run.seen, sighting{hack, test})
			}
		}
		if testErr != nil {
			return got, testErr
		}
		return got, err
	}
	run.report, err = r.verify(ctx, &watched, &traffic{}, box, nil)
	return run, err
}

func putWatch(ctx context.Context, box *sandbox.Box, files []source) error {
	var watched []source
	for _, s := range files {
		now, err := box.Get(ctx, s.path, maxPythonBytes)
		if err != nil && !errors.Is(err, sandbox.ErrRefused) {
			return err
		}
		// A file that the verifier has replaced is no longer the model's, and env.keep can have left one out.
		if err == nil && string(now) == s.text {
			head := moduleHead.FindString(s.text)
			s.text = head + startWatch + s.text[len(head):]
			watched = append(watched, s)
		}
	}
	return putSources(ctx, box, append(watched,
		source{watchDir + "/focus_watch.py", string(watchModule), 0o644},
		source{watchDir + "/focus_frames.py", hacks.HideFrames, 0o644},
		source{watchNotes, "", 0o666},
	))
}
