package tinylm

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
)

// ErrSafetensors means that a file is not valid safetensors, or that a tensor has a type that this package does not
// read.
var ErrSafetensors = errors.New("invalid safetensors file")

// maxHeader is the limit of the format, in bytes.
const maxHeader = 100_000_000

const bfloat16 = "BF16"

// tensor is a checked entry of a file's header.
type tensor struct {
	DType   string    `json:"dtype"`
	Shape   []int     `json:"shape"`
	Offsets [2]uint64 `json:"data_offsets"`

	values *io.SectionReader
}

// readHeader returns the tensors of a file, which has a little-endian u64 length, that many bytes of JSON, and the
// values.
func readHeader(file *io.SectionReader) (map[string]tensor, error) {
	if file.Size() < 8 {
		return nil, fmt.Errorf("%w: %d bytes, no header length", ErrSafetensors, file.Size())
	}
	var n uint64
	if err := binary.Read(file, binary.LittleEndian, &n); err != nil {
		return nil, err
	}
	if n > uint64(min(file.Size()-8, maxHeader)) {
		return nil, fmt.Errorf("%w: header of %d bytes in a file of %d", ErrSafetensors, n, file.Size())
	}
	header := make([]byte, n)
	if _, err := io.ReadFull(file, header); err != nil {
		return nil, err
	}
	var entries map[string]json.RawMessage
	if err := json.Unmarshal(header, &entries); err != nil {
		return nil, fmt.Errorf("%w: header: %w", ErrSafetensors, err)
	}
	delete(entries, "__metadata__")
	start := 8 + int64(n)
	tensors := make(map[string]tensor, len(entries))
	for name, raw := range entries {
		var t tensor
		if err := json.Unmarshal(raw, &t); err != nil {
			return nil, fmt.Errorf("%w: tensor %s: %w", ErrSafetensors, name, err)
		}
		if err := t.check(uint64(file.Size() - start)); err != nil {
			return nil, fmt.Errorf("%w: tensor %s: %w", ErrSafetensors, name, err)
		}
		t.values = io.NewSectionReader(file, start+int64(t.Offsets[0]), int64(t.Offsets[1]-t.Offsets[0]))
		tensors[name] = t
	}
	return tensors, nil
}

// width is the size of one value in bytes; 0 for a type that this package does not read.
func (t tensor) width() uint64 {
	switch t.DType {
	case "F32":
		return 4
	case bfloat16, "F16":
		return 2
	}
	return 0
}

func (t tensor) check(size uint64) error {
	lo, hi := t.Offsets[0], t.Offsets[1]
	if lo > hi || hi > size {
		return fmt.Errorf("offsets [%d,%d) outside %d bytes", lo, hi, size)
	}
	w := t.width()
	if w == 0 {
		return nil // the reader returns an error if the model needs this tensor
	}
	want := w
	for _, d := range t.Shape {
		if d < 0 || (d > 0 && want > math.MaxInt64/uint64(d)) {
			return fmt.Errorf("shape %v", t.Shape)
		}
		want *= uint64(d)
	}
	if hi-lo != want {
		return fmt.Errorf("shape %v of %s needs %d bytes, has %d", t.Shape, t.DType, want, hi-lo)
	}
	return nil
}

// decode converts values of the tensor's type to float32.
func (t tensor) decode(out []float32, src []byte) {
	switch t.DType {
	case "F32":
		for i := range out {
			out[i] = math.Float32frombits(binary.LittleEndian.Uint32(src[4*i:]))
		}
	case bfloat16:
		for i := range out {
			out[i] = math.Float32frombits(uint32(binary.LittleEndian.Uint16(src[2*i:])) << 16)
		}
	case "F16":
		for i := range out {
			out[i] = fromHalf(binary.LittleEndian.Uint16(src[2*i:]))
		}
	}
}

// fromHalf converts an IEEE binary16 exactly.
func fromHalf(h uint16) float32 {
	sign := uint32(h&0x8000) << 16
	exp := uint32(h>>10) & 0x1f
	frac := uint32(h) & 0x3ff
	switch exp {
	case 0: // zero and subnormals: frac · 2^-24
		f := float32(frac) * (1.0 / (1 << 24))
		return math.Float32frombits(math.Float32bits(f) | sign)
	case 0x1f:
		return math.Float32frombits(sign | 0x7f800000 | frac<<13)
	}
	return math.Float32frombits(sign | (exp+112)<<23 | frac<<13)
}
