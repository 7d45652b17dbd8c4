package dataset

import (
	"fmt"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
)

// pictureType is the Arrow type of an entry of the column `pictures`; see [PictureSpan].
var pictureType = arrow.StructOf(
	arrow.Field{Name: "sha256", Type: text},
	arrow.Field{Name: "start", Type: i32},
	arrow.Field{Name: "length", Type: i32},
	arrow.Field{Name: "width", Type: i32},
	arrow.Field{Name: "height", Type: i32},
)

// pictureBytes is the size in bytes of one entry of the column `pictures` in an Arrow batch.
const pictureBytes = 4 + 64 + 4*4

func (c *cursor) pictures(spans []PictureSpan) {
	entries := c.list().(*array.StructBuilder)
	for _, p := range spans {
		entries.Append(true)
		f := &cursor{b: entries.FieldBuilder}
		f.text(p.SHA256)
		for _, v := range []int32{p.Start, p.Length, p.Width, p.Height} {
			f.int32(v)
		}
	}
}

// pictures reads the column `pictures` of a row with n token ids. Older formats do not have that column.
func (s *scan) pictures(n int) []PictureSpan {
	if !s.has(picturesColumn) {
		return nil
	}
	values, from, to := s.list(s.must())
	if from == to {
		return nil
	}
	entries := array.RecordFromStructArray(values.(*array.Struct), nil)
	defer entries.Release()
	var out []PictureSpan
	for i := int(from); i < int(to) && s.err == nil; i++ {
		f := &scan{rec: entries, row: i}
		out = append(out, PictureSpan{SHA256: f.text(), Start: f.int32(), Length: f.int32(), Width: f.int32(), Height: f.int32()})
		s.err = f.err
	}
	// Check the positions now, because the readers of a row slice its token ids at them.
	if err := checkPictureSpans(out, n); err != nil && s.err == nil {
		s.err = fmt.Errorf("%w: %w", err, ErrPicture)
	}
	return out
}

// pictures adds the column `pictures` to the hash of a row. A row without pictures keeps the hash that it has in format
// 4.
func (h *rowHash) pictures(spans []PictureSpan) {
	for _, p := range spans {
		h.text(picturesColumn)
		h.text(p.SHA256)
		h.ids([]int32{p.Start, p.Length, p.Width, p.Height})
	}
}
