package replies

import (
	"bytes"
	"path/filepath"
	"slices"

	"focus/internal/fault/blame"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// storeBeside returns the pictures of the run whose log is in dir.
func storeBeside(dir string) *picture.Store { return picture.NewStore(filepath.Dir(dir)) }

// Pictures returns the store of the run.
func (l *Log) Pictures() *picture.Store { return l.pictures }

// UsePictures gives the log the store of its run that others use too. Call it before the first entry.
func (l *Log) UsePictures(s *picture.Store) { l.pictures = s }

// offload moves a picture to the store of the run. An error stops the job, because no row may name a picture
// that the store lacks, and the model is not the cause.
func (l *Log) offload(p rollout.Picture) error {
	if l.inMemory {
		return nil
	}
	return blame.Mark(blame.Job, l.pictures.Offload(p))
}

func (l *Log) offloadPrompt(prompt rollout.Tokens) error {
	for _, span := range prompt.Pictures(0) {
		if err := l.offload(span.Picture); err != nil {
			return err
		}
	}
	return nil
}

// StorePictures moves the pictures of messages to the store of the run. Call it before [Answers.Put] names them.
func (a *Answers) StorePictures(messages ...rollout.Message) error {
	if a == nil {
		return nil
	}
	for _, m := range messages {
		for _, p := range m.Pictures {
			if err := a.log.offload(p.Picture); err != nil {
				return err
			}
		}
	}
	return nil
}

// Attach gives a picture of an entry its bytes, and copies them if only a reused run has them. It reports false
// if they are lost. The caller must then treat the entry as missing.
func (a *Answers) Attach(p *rollout.Picture) bool {
	if a.log.inMemory {
		return false
	}
	own := a.log.pictures
	*p = own.Attach(*p)
	if _, err := p.Bytes(); err == nil {
		return true
	}
	return slices.ContainsFunc(a.log.otherPictures, func(other *picture.Store) bool {
		return own.Put(other.Attach(*p)) == nil
	})
}

// attachAll is [Answers.Attach] for the observations of logged steps.
func (a *Answers) attachAll(steps []answer) bool {
	for _, step := range steps {
		for _, m := range step.Observations {
			for i := range m.Pictures {
				if !a.Attach(&m.Pictures[i].Picture) {
					return false
				}
			}
		}
	}
	return true
}

// Pictures returns the hashes of the pictures that the entries name, in order and each once.
func (e Entries) Pictures() []string {
	// Within a text of JSON these quotes would be escaped, so only a key matches.
	key := []byte(`"sha256":"`)
	var hashes []string
	for _, frames := range [][]byte{e.Own, e.Reused} {
		for {
			var found bool
			_, frames, found = bytes.Cut(frames, key)
			if !found {
				break
			}
			if hash, _, _ := bytes.Cut(frames, []byte(`"`)); picture.ValidHash(string(hash)) {
				hashes = append(hashes, string(hash))
			}
		}
	}
	slices.Sort(hashes)
	return slices.Compact(hashes)
}
