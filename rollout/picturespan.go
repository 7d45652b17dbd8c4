package rollout

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// PictureSpan says that the ids [Start, End) of a sequence stand for a picture.
type PictureSpan struct {
	Picture
	Start, End int
	// Mark is what the chat template writes for a picture. A server expands it to the ids of the span.
	// A span that was read from a run has none.
	Mark []TokenID
}

// spanList is a linked list of the picture spans in a token sequence, from the last span backwards. Sequences with a
// common beginning share the earlier spans. Nil is the empty list.
type spanList struct {
	PictureSpan
	before *spanList
	// sum is a hash of the places and pictures of all spans up to this one.
	sum [sha256.Size]byte
	// cut says that the sequence has only some of the ids of this picture or of an earlier one.
	cut bool
}

func (l *spanList) append(s PictureSpan) *spanList {
	sum := l.hash()
	text := binary.LittleEndian.AppendUint64(sum[:], uint64(s.Start))
	text = binary.LittleEndian.AppendUint64(text, uint64(s.End))
	text = append(text, s.SHA256...)
	return &spanList{PictureSpan: s, before: l, sum: sha256.Sum256(text), cut: l != nil && l.cut}
}

func (l *spanList) hash() [sha256.Size]byte {
	if l == nil {
		return [sha256.Size]byte{}
	}
	return l.sum
}

// truncate returns the picture spans of the first n ids of a sequence. A picture that loses some of its ids stays in
// the list, so that its remaining ids still differ from the same ids of another picture.
func (l *spanList) truncate(n int) *spanList {
	for l != nil && l.Start >= n {
		l = l.before
	}
	if l == nil || l.End <= n {
		return l
	}
	cut := *l
	cut.cut = true
	return &cut
}

// AppendPicture returns the sequence followed by a picture. mark is what the chat template writes for the picture, and
// ids are the ids to which a server expands that mark.
func (t Tokens) AppendPicture(p Picture, mark, ids []TokenID) Tokens {
	span := PictureSpan{Picture: p, Start: t.Len(), End: t.Len() + len(ids), Mark: mark}
	return Tokens{t.ids.Append(ids...), t.spans.append(span)}
}

// AppendFrom returns the sequence followed by the ids of u from the position from on, together with their pictures.
func (t Tokens) AppendFrom(u Tokens, from int) Tokens {
	out := t.Append(u.From(from)...)
	for _, s := range u.Pictures(from) {
		lostStart := s.Start < from
		lostEnd := s.End > u.Len()
		s.Start = max(s.Start, from) + t.Len() - from
		s.End += t.Len() - from
		out.spans = out.spans.append(s)
		out.spans.cut = out.spans.cut || lostStart || lostEnd || u.CutsPicture()
	}
	return out
}

// HasPictures reports whether some ids stand for a picture.
func (t Tokens) HasPictures() bool { return t.spans != nil }

// Pictures returns, in order, the picture spans of the sequence that have ids at the position from or after it.
func (t Tokens) Pictures(from int) []PictureSpan {
	var spans []PictureSpan
	for l := t.spans; l != nil && min(l.End, t.Len()) > from; l = l.before {
		spans = append(spans, l.PictureSpan)
	}
	slices.Reverse(spans)
	return spans
}

// CutsPicture reports whether a picture has lost some of its ids. No server and no trainer may get such a sequence.
func (t Tokens) CutsPicture() bool { return t.spans != nil && t.spans.cut }

// Unexpanded returns the ids of the sequence with the chat template's mark in place of each picture's ids. The sequence
// must not cut a picture.
func (t Tokens) Unexpanded() []TokenID {
	ids := t.Slice()
	out := make([]TokenID, 0, len(ids))
	done := 0
	for _, s := range t.Pictures(0) {
		out = append(out, ids[done:s.Start]...)
		out = append(out, s.Mark...)
		done = s.End
	}
	return append(out, ids[done:]...)
}

// CommonPrefix returns the length of the longest beginning in which two sequences have the same ids and pictures.
func (t Tokens) CommonPrefix(u Tokens) int {
	a, b := t.Slice(), u.Slice()
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	// Different pictures can have the same ids. So the common beginning is cut back, picture by picture, until both
	// sequences have the same pictures in it.
	x, y := t.spans.truncate(n), u.spans.truncate(n)
	for x.hash() != y.hash() {
		if x == nil || y != nil && y.Start > x.Start {
			x, y = y, x
		}
		n = x.Start
		x, y = x.truncate(n), y.truncate(n)
	}
	return n
}
