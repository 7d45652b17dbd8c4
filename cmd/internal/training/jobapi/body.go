package jobapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// pieceSize is how many bytes of a body of unknown length are read at a time.
const pieceSize = 1 << 20

// decode reads the JSON of a request, which may be empty. The decoder needs several times the memory of what
// it reads, so it gets nothing until the body is known to be within the limit.
func decode(r *http.Request, limit int64, into any) error {
	if r.ContentLength > limit {
		return fmt.Errorf("it has %d bytes: send fewer rows at a time", r.ContentLength)
	}
	var body io.Reader = r.Body
	if r.ContentLength < 0 {
		var err error
		body, err = readWithin(r.Body, limit)
		if err != nil {
			return err
		}
	}
	d := json.NewDecoder(body)
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != io.EOF {
		return err
	}
	return nil
}

// readWithin reads a body of unknown length into memory, unless it has more than limit bytes.
func readWithin(body io.Reader, limit int64) (io.Reader, error) {
	var pieces []io.Reader
	var total int64
	for {
		piece, err := io.ReadAll(io.LimitReader(body, pieceSize))
		if err != nil {
			return nil, err
		}
		total += int64(len(piece))
		if total > limit {
			return nil, errors.New("it is longer: send fewer rows at a time")
		}
		pieces = append(pieces, bytes.NewReader(piece))
		if len(piece) < pieceSize {
			return io.MultiReader(pieces...), nil
		}
	}
}
