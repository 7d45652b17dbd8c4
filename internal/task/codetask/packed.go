package codetask

import (
	"bufio"
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/tidwall/gjson"
)

// The tests of one row may have maxUnpacked bytes. Above anyRatio bytes, they may be at most maxRatio times as
// long as their packed text. Otherwise a row of 1 MB could fill the memory with blanks.
const (
	maxUnpacked = 1 << 30
	anyRatio    = 256 << 20
	maxRatio    = 100
)

var errNotPacked = errors.New("it is no list or object, as JSON or packed as in LiveCodeBench")

// unpack returns the list or object that a value is or holds: as JSON text, or as LiveCodeBench has it,
// in base64 of zlib of a pickled JSON text.
func unpack(v gjson.Result) (gjson.Result, error) {
	v = parseText(v)
	if v.Type == gjson.JSON {
		return v, nil
	}
	if v.String() == "" {
		return v, errors.New("there is no test")
	}
	text, err := unpackText(v.Str)
	if err != nil {
		return v, err
	}
	v = parseText(gjson.Result{Type: gjson.String, Str: text})
	if v.Type != gjson.JSON {
		return v, errNotPacked
	}
	return v, nil
}

// unpackText undoes base64, zlib and pickle. A pickle begins with the length of its text, so a text that is too
// long takes no memory.
func unpackText(packed string) (string, error) {
	z, err := zlib.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(packed)))
	if err != nil {
		return "", errNotPacked
	}
	pickle := bufio.NewReader(z)
	head, _ := pickle.Peek(pickle.Size()) // a short pickle ends before that, and a damaged one fails below
	start, length := pickledText(head)
	limit := min(maxUnpacked, max(anyRatio, maxRatio*uint64(len(packed))))
	if length > limit {
		return "", fmt.Errorf("the packed tests have %d MiB, and those of this row may have %d MiB: remove tests, or leave the row out with tasks.skip_bad_rows", length>>20, limit>>20)
	}
	if first := bytes.TrimSpace(head[start:]); length == 0 || len(first) == 0 || first[0] != '[' && first[0] != '{' {
		return "", errNotPacked
	}
	_, _ = pickle.Discard(start) // these bytes are in the buffer
	var text strings.Builder
	text.Grow(int(length))
	if _, err := io.CopyN(&text, pickle, int64(length)); err != nil {
		return "", errNotPacked
	}
	// A few opcodes follow, and then the checksum of zlib, which is read with the end.
	const maxTail = 64
	if _, err := pickle.Discard(maxTail); !errors.Is(err, io.EOF) {
		return "", errNotPacked
	}
	return text.String(), nil
}

// These opcodes of a pickle have their names from Python's Lib/pickle.py.
const (
	opProto           = 0x80 // one byte follows, the protocol
	opFrame           = 0x95 // eight bytes follow, the length of the frame
	opShortBinUnicode = 0x8c
	opBinUnicode      = 'X'
	opBinUnicode8     = 0x8d
)

// lengthBytes says, for each opcode of a text, how many bytes after it have the length of the text.
var lengthBytes = map[byte]int{opShortBinUnicode: 1, opBinUnicode: 4, opBinUnicode8: 8}

// pickledText returns the place of the text with which a pickle of protocol 2 to 5 begins, or zeros.
func pickledText(head []byte) (start int, length uint64) {
	if len(head) < 3 || head[0] != opProto {
		return 0, 0
	}
	b := head[2:]
	if len(b) > 9 && b[0] == opFrame {
		b = b[9:]
	}
	width, isText := lengthBytes[b[0]]
	b = b[1:]
	if !isText || len(b) < width {
		return 0, 0
	}
	var littleEndian [8]byte
	copy(littleEndian[:], b[:width])
	return len(head) - len(b) + width, binary.LittleEndian.Uint64(littleEndian[:])
}
