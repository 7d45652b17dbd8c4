package view

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"time"

	"focus/dataset"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// pictureFile sends a picture of the run. The store refuses a name that is no hash, and bytes with another hash.
func (s *Server) pictureFile(w http.ResponseWriter, a *asked, sha256 string) {
	var dirs []string
	for _, m := range a.course.members {
		dirs = append(dirs, m.folder.dir)
	}
	// The rollout on the right of a page can be from another run.
	for _, other := range slices.Concat(s.shown(), s.evaluations.all()) {
		dirs = append(dirs, other.dirs()...)
	}
	var data []byte
	err := fs.ErrNotExist
	for _, dir := range dirs {
		if errors.Is(err, fs.ErrNotExist) {
			data, err = picture.NewStore(dir).Read(sha256)
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		s.refuse(w, a.Request, http.StatusNotFound, fmt.Errorf("the run has no image %.80q", sha256))
		return
	}
	if err != nil {
		s.refuse(w, a.Request, http.StatusInternalServerError, err)
		return
	}
	// focus stores no other kind of file, but a run can come from anybody, and an SVG can have scripts.
	if !slices.Contains([]string{"PNG", "JPEG", "GIF", "WebP"}, picture.Format(data)) {
		s.refuse(w, a.Request, http.StatusInternalServerError, fmt.Errorf("image %s is not a PNG, JPEG, GIF or WebP file", sha256))
		return
	}
	w.Header().Set("Content-Type", picture.MediaType(data))
	w.Header().Set("Cache-Control", "private, max-age=86400, immutable")
	http.ServeContent(w, a.Request, "", time.Time{}, bytes.NewReader(data))
}

// part is a text or a picture.
type part struct {
	Text    passage
	Picture *rollout.Picture
}

// partsOf returns the content of a message that has pictures. at is the address of its content.
func partsOf(m rollout.Message, at string) (parts []part) {
	for text, p := range m.Parts() {
		parts = append(parts, part{passageOf(text, fmt.Sprintf("%s.p%d", at, len(parts))), p})
	}
	return parts
}

// textsOf returns the text of each part of a message. That of a picture is empty.
func textsOf(m rollout.Message) (texts []string) {
	for text := range m.Parts() {
		texts = append(texts, text)
	}
	return texts
}

// decoded returns the ids [from, to) of a row as texts and pictures, or nil if the tokenizer is not known.
func (c *talk) decoded(s *dataset.Sample, from, to int) (parts []part) {
	if c.tok == nil {
		return nil
	}
	for ids, p := range s.Parts(from, to) {
		end := from + len(ids)
		if p != nil {
			parts = append(parts, part{Picture: new(p.Picture())})
		} else {
			source := fmt.Sprintf("%ss%d.%d-%d", c.source, s.Row, from, end)
			parts = append(parts, part{Text: passageOf(strings.TrimSpace(decode(c.tok, ids)), source)})
		}
		from = end
	}
	return parts
}
