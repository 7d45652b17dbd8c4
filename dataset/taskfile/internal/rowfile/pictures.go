package rowfile

import (
	"encoding/base64"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"focus/dataset/taskfile/internal/jsontext"
	"focus/dataset/taskfile/internal/picturesource"
)

// binaryArray is a column of bytes.
type binaryArray interface {
	arrow.Array
	Value(int) []byte
}

// hasPictures reports whether the next column of bytes has an image in this batch or an earlier one. Call it once for
// each such column, in order.
func (e *encoders) hasPictures(a binaryArray) bool {
	if e.pictureLeaves == nil {
		return false
	}
	e.binaries++
	for i := 0; i < a.Len() && !e.pictureLeaves[e.binaries]; i++ {
		e.pictureLeaves[e.binaries] = a.IsValid(i) && picturesource.IsPicture(a.Value(i))
	}
	return e.pictureLeaves[e.binaries]
}

// pictures returns the encoder that writes a column of images as data URLs. Other bytes in the column do not become
// null, because a damaged image would then pass for a row without one.
func (e *encoders) pictures(a binaryArray) encoder {
	text := e.bounded(jsontext.AppendText)
	return func(dst []byte, i int) []byte {
		data := a.Value(i)
		if len(data) > 0 && utf8.Valid(data) {
			return text(dst, string(data))
		}
		e.tooLong = e.tooLong || len(dst)+base64.StdEncoding.EncodedLen(len(data)) > maxRow
		if e.tooLong {
			return dst
		}
		return picturesource.AppendURL(dst, data)
	}
}
