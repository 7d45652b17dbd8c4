package replies

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
)

// Loss says how much of a file cannot be read.
type Loss struct {
	File string
	// Bytes of Size bytes are lost. They are the last ones of the file.
	Bytes, Size int64
}

func (l Loss) String() string {
	return fmt.Sprintf("%s: the last %d of %d bytes cannot be read; the replies in them are asked for again", l.File, l.Bytes, l.Size)
}

// scan reads a file up to its first damaged frame and calls found for each entry before it.
// It returns the header and the number of bytes that it could read. The header is nil if it
// is damaged.
func scan(f io.Reader, found func(name, place)) (header *headerFrame, at int64) {
	r := bufio.NewReaderSize(f, 64<<10)
	var room bytes.Buffer
	for {
		frame := readFrame(r, &room)
		k, n, payload, ok := parseFrame(frame)
		if !ok || (k == kindHeader) != (at == 0) {
			return header, at
		}
		if k == kindHeader {
			if json.Unmarshal(payload, &header) != nil || header == nil {
				return nil, 0
			}
		} else {
			found(n, place{offset: at, size: int32(len(frame)), kind: k})
		}
		at += int64(len(frame))
	}
}

// readFrame reads the next frame into b, and returns nil if the file has no whole frame. b grows with what
// is read, so a damaged size does not take more memory than the file has.
func readFrame(r io.Reader, b *bytes.Buffer) []byte {
	b.Reset()
	if _, err := io.CopyN(b, r, headBytes); err != nil {
		return nil
	}
	size, ok := payloadSize(b.Bytes())
	if !ok {
		return nil
	}
	if _, err := io.CopyN(b, r, int64(size)); err != nil {
		return nil
	}
	return b.Bytes()
}
