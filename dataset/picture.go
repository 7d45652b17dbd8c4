package dataset

import (
	"bytes"
	"fmt"
	"iter"
	"slices"

	"focus/internal/turn/picture"
	"focus/rollout"
)

// PictureSpan is an entry of the column `pictures`: the ids [Start, Start+Length) stand for a picture.
type PictureSpan struct {
	// SHA256 is the name of the file in the folder pictures/ of the run.
	SHA256 string `json:"sha256"`
	Start  int32  `json:"start"`
	Length int32  `json:"length"`
	Width  int32  `json:"width"`
	Height int32  `json:"height"`
}

// End returns the position after the last id.
func (p PictureSpan) End() int { return int(p.Start) + int(p.Length) }

// Picture returns the picture without its bytes.
func (p PictureSpan) Picture() rollout.Picture {
	return rollout.Picture{SHA256: p.SHA256, Width: int(p.Width), Height: int(p.Height)}
}

// spanOf returns the entry of the column `pictures` for an image, with its position moved by shift tokens.
func spanOf(p rollout.PictureSpan, shift int) PictureSpan {
	return PictureSpan{SHA256: p.SHA256, Start: int32(p.Start + shift), Length: int32(p.End - p.Start), Width: int32(p.Width), Height: int32(p.Height)}
}

// pictureSource attaches the bytes to an image that is known only by its hash.
type pictureSource interface {
	Attach(rollout.Picture) rollout.Picture
}

// pictureFiles has the bytes of the pictures of a tree that is being built, by their hashes.
type pictureFiles map[string]rollout.PictureFile

func (f pictureFiles) Attach(p rollout.Picture) rollout.Picture {
	p.File = f[p.SHA256]
	return p
}

func (f pictureFiles) add(p rollout.Picture) {
	if p.File != nil {
		f[p.SHA256] = p.File
	}
}

// attach returns an image with its bytes, if the row knows where they are stored.
func (s *Sample) attach(p rollout.Picture) rollout.Picture {
	if s.source == nil {
		return p
	}
	return s.source.Attach(p)
}

// Tokens returns the ids of the row with their pictures. In a row from [Build] or from a [Run], the pictures have their
// bytes. Only a row from Build knows the placeholder tokens of each picture.
func (s *Sample) Tokens() rollout.Tokens {
	var out rollout.Tokens
	for i, p := range s.Pictures {
		var mark []rollout.TokenID
		if i < len(s.marks) {
			mark = s.marks[i]
		}
		out = out.Append(s.TokenIDs[out.Len():p.Start]...)
		out = out.AppendPicture(s.attach(p.Picture()), mark, s.TokenIDs[p.Start:p.End()])
	}
	return out.Append(s.TokenIDs[out.Len():]...)
}

// Parts walks the ids [from, to) of the row. A part is either ids of text, with a nil picture, or the ids of one picture.
func (s *Sample) Parts(from, to int) iter.Seq2[[]rollout.TokenID, *PictureSpan] {
	return func(yield func([]rollout.TokenID, *PictureSpan) bool) {
		done := from
		for _, p := range s.Pictures {
			start, end := max(int(p.Start), done), min(p.End(), to)
			if start >= end {
				continue
			}
			if start > done && !yield(s.TokenIDs[done:start], nil) {
				return
			}
			if !yield(s.TokenIDs[start:end], &p) {
				return
			}
			done = end
		}
		if done < to {
			yield(s.TokenIDs[done:to], nil)
		}
	}
}

// Conversation returns the messages of the row, or nil if they are not known. In a row from [Build] or from a
// [Run], their pictures have their bytes.
func (s *Sample) Conversation() ([]rollout.Message, error) {
	if s.Messages == nil {
		return nil, nil
	}
	list, err := decodeMessages(s.Messages)
	if err != nil {
		return nil, fmt.Errorf("read the messages of rollout %s, row %d: %w", s.RolloutID, s.Row, err)
	}
	for _, m := range list {
		for i, p := range m.Pictures {
			m.Pictures[i].Picture = s.attach(p.Picture)
		}
	}
	return list, nil
}

// mayShowPictures returns false if no message of the row has an image. It decodes nothing, so it costs almost nothing
// for rows of text.
func (s *Sample) mayShowPictures() bool {
	// Split at brackets, because they are rare. A search for the whole key would stop at each quotation mark.
	for before := range bytes.SplitAfterSeq(s.Messages, []byte("[")) {
		if bytes.HasSuffix(before, []byte(`"pictures":[`)) {
			return true
		}
	}
	return false
}

// AllPictures returns the distinct pictures in the row's token ids and in its messages.
func (s *Sample) AllPictures() []rollout.Picture {
	var all []rollout.Picture
	for _, p := range s.Pictures {
		all = append(all, s.attach(p.Picture()))
	}
	if !s.mayShowPictures() {
		return distinct(all)
	}
	list, _ := s.Conversation() // ignore the error, which checkPictures reports
	for _, m := range list {
		for _, p := range m.Pictures {
			all = append(all, p.Picture)
		}
	}
	return distinct(all)
}

// Pictures returns the distinct pictures that the samples and the nodes name. They have their bytes if the rows come
// from [Build]. For other rows, the run must have the files before [Writer.Write] is called.
func (r Rows) Pictures() []rollout.Picture {
	var all []rollout.Picture
	for _, s := range r.Samples {
		all = append(all, s.AllPictures()...)
	}
	// The nodes can have further images, because a node that the search has left open is in no row.
	for _, n := range r.Nodes {
		for _, p := range n.Pictures {
			all = append(all, r.files.Attach(p.Picture()))
		}
	}
	return distinct(all)
}

// distinct keeps the first picture of each hash.
func distinct(all []rollout.Picture) []rollout.Picture {
	if len(all) < 2 {
		return all
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(all, func(p rollout.Picture) bool {
		again := seen[p.SHA256]
		seen[p.SHA256] = true
		return again
	})
}

// fillPictures lists the pictures of a row from its tokens. The row's messages would be the wrong source: they can have
// a picture whose ids are not in the row, and a fold has no messages.
func (r *rolloutRows) fillPictures(s *Sample, tokens rollout.Tokens) error {
	if tokens.CutsPicture() {
		return fmt.Errorf("a picture has lost some of its ids: %w", ErrPicture)
	}
	for _, p := range tokens.Pictures(0) {
		s.Pictures = append(s.Pictures, spanOf(p, 0))
		s.marks = append(s.marks, p.Mark)
		s.source = r.files
		r.files.add(p.Picture)
	}
	return nil
}

// fillMessages writes the messages of a row, and keeps the bytes of their pictures.
func (r *rolloutRows) fillMessages(s *Sample, list []rollout.Message) (err error) {
	for _, m := range list {
		for _, p := range m.Pictures {
			s.source = r.files
			r.files.add(p.Picture)
		}
	}
	r.messages[s.Row] = list
	s.Messages, err = encodeMessages(list)
	return err
}

// withPictures lets a row that was read find its pictures in the run.
func (r *Run) withPictures(s *Sample) *Sample {
	if len(s.Pictures) > 0 || s.mayShowPictures() {
		s.source = picture.NewStore(r.Dir)
	}
	return s
}
