package dataset

import (
	"bytes"
	"encoding/binary"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/endian"
)

// littleEndian returns the bytes of numbers. They can share memory with v, so do not write to them.
func littleEndian[T int8 | int32 | float32](v []T) []byte {
	if endian.IsBigEndian {
		b, _ := binary.Append(nil, binary.LittleEndian, v) // Append fails only for types that T cannot be
		return b
	}
	return arrow.GetBytes(v)
}

// countOf returns how many items of a mask have a value.
func countOf(mask []int8, value int8) int {
	return bytes.Count(littleEndian(mask), []byte{byte(value)})
}
