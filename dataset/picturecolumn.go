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

var pictureEncoders = bind(pictureType.Fields(), map[string]encoder[PictureSpan]{
	"sha256": func(c cell, p PictureSpan) { c.text(p.SHA256) },
	"start":  func(c cell, p PictureSpan) { c.int32(p.Start) },
	"length": func(c cell, p PictureSpan) { c.int32(p.Length) },
	"width":  func(c cell, p PictureSpan) { c.int32(p.Width) },
	"height": func(c cell, p PictureSpan) { c.int32(p.Height) },
})

var pictureDecoders = bind(pictureType.Fields(), map[string]decoder[PictureSpan]{
	"sha256": func(c *scan, p *PictureSpan) { p.SHA256 = c.text() },
	"start":  func(c *scan, p *PictureSpan) { p.Start = c.int32() },
	"length": func(c *scan, p *PictureSpan) { p.Length = c.int32() },
	"width":  func(c *scan, p *PictureSpan) { p.Width = c.int32() },
	"height": func(c *scan, p *PictureSpan) { p.Height = c.int32() },
})

func (c cell) pictures(spans []PictureSpan) {
	entries := c.list().(*array.StructBuilder)
	for _, p := range spans {
		encodeEntry(entries, pictureEncoders, p)
	}
}

// checkStoredPictures checks the pictures of a row with n token ids as soon as it is read, because the readers of a row
// slice its ids at their positions.
func checkStoredPictures(spans []PictureSpan, n int) error {
	if err := checkPictureSpans(spans, n); err != nil {
		return fmt.Errorf("%w: %w", err, ErrPicture)
	}
	return nil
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
