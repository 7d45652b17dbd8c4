package checkpoint

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"math"
	"os"
	"slices"
	"strings"
)

// Digest has the SHA-256 of a tensor's values as float32, bfloat16 and float16. vLLM and SGLang report one of these
// for a tensor that they store whole and in the order of the file.
type Digest [3]string

// Matches reports whether a checksum from a server equals the tensor's hash in one of the three number types.
func (d Digest) Matches(checksum string) bool { return slices.Contains(d[:], checksum) }

// Differs reports whether two tensors have different hashes in all three number types, so that no rounding makes them
// equal.
func (d Digest) Differs(other Digest) bool {
	return d[0] != other[0] && d[1] != other[1] && d[2] != other[2]
}

// maxSampled is the most weights that [Checkpoint.Digests] reads from a checkpoint. It has room for a matrix of 8,192
// by 8,192.
const maxSampled = 80 << 20

// ServedName converts a server's name of a tensor to the key that [Checkpoint.Digests] uses for it.
func ServedName(name string) string {
	// A server with LoRA wraps its layers, which adds this part to their names.
	return plainName(strings.ReplaceAll(name, ".base_layer.", "."))
}

// Digests hashes a sample of the checkpoint's tensors, for a comparison with a server's checksums. The sample has only
// tensors that servers do not fuse with others, and is the same for all checkpoints of one model. A tensor that cannot
// be read is left out, and so proves nothing about the server.
func (c *Checkpoint) Digests() map[string]Digest {
	digests := map[string]Digest{}
	left := int64(maxSampled)
	names := c.names()
	for _, ending := range []string{"norm.weight", "o_proj.weight", embeddings} {
		for _, name := range names {
			t := c.tensors[name]
			if !isText(name) || !strings.HasSuffix(name, ending) {
				continue
			}
			width, decode := decoderOf(t.DType)
			if decode == nil || t.size()/int64(width) > left {
				continue
			}
			left -= t.size() / int64(width)
			if d, err := t.digest(width, decode); err == nil {
				digests[name] = d
			}
		}
	}
	return digests
}

// Glimpse hashes the first bytes of some tensors, which is quick also for a large model. Checkpoints with the same
// glimpse probably have the same weights, but that is no proof. It returns "" if there is nothing to read.
func (c *Checkpoint) Glimpse() string {
	const tensors, bytes = 256, 4096
	if c == nil || len(c.tensors) == 0 {
		return ""
	}
	sum := sha256.New()
	for names := range slices.Chunk(c.names(), 1+len(c.tensors)/tensors) {
		t := c.tensors[names[0]]
		f, err := os.Open(t.file)
		if err != nil {
			return ""
		}
		_, err = io.Copy(sum, io.NewSectionReader(f, t.start, min(bytes, t.size())))
		if errors.Join(err, f.Close()) != nil {
			return ""
		}
	}
	return string(sum.Sum(nil))
}

// decoderOf returns the size in bytes of one value of a safetensors type, and the function that decodes it. The
// function is nil for a quantised type.
func decoderOf(dtype string) (int, func([]byte) float32) {
	switch dtype {
	case "F32":
		return 4, func(b []byte) float32 { return math.Float32frombits(binary.LittleEndian.Uint32(b)) }
	case "BF16":
		return 2, func(b []byte) float32 { return math.Float32frombits(uint32(binary.LittleEndian.Uint16(b)) << 16) }
	case "F16":
		return 2, func(b []byte) float32 { return fromFloat16(binary.LittleEndian.Uint16(b)) }
	}
	return 0, nil
}

func (t tensor) digest(width int, decode func([]byte) float32) (d Digest, err error) {
	f, err := os.Open(t.file)
	if err != nil {
		return d, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	const chunk = 1 << 18
	hashes := [3]hash.Hash{sha256.New(), sha256.New(), sha256.New()}
	var out [3][]byte
	in := make([]byte, min(chunk, t.size()))
	for at := int64(0); at < t.size(); at += chunk {
		in = in[:min(chunk, t.size()-at)]
		if _, err := f.ReadAt(in, t.start+at); err != nil {
			return d, err
		}
		if len(in)%width != 0 {
			return d, io.ErrUnexpectedEOF
		}
		for value := range slices.Chunk(in, width) {
			x := decode(value)
			out[0] = binary.LittleEndian.AppendUint32(out[0], math.Float32bits(x))
			out[1] = binary.LittleEndian.AppendUint16(out[1], roundOff(math.Float32bits(x), 16))
			out[2] = binary.LittleEndian.AppendUint16(out[2], toFloat16(x))
		}
		for i, h := range hashes {
			h.Write(out[i])
			out[i] = out[i][:0]
		}
	}
	for i, h := range hashes {
		d[i] = hex.EncodeToString(h.Sum(nil))
	}
	return d, nil
}

// roundOff drops the last n bits of a floating-point number. It rounds to the nearest value, and a tie to the even one,
// as PyTorch does.
func roundOff(bits uint32, n int) uint16 {
	odd := (bits >> n) & 1
	return uint16((bits + 1<<(n-1) - 1 + odd) >> n)
}

// toFloat16 returns the bits of the float16 that is nearest to a finite float32.
func toFloat16(x float32) uint16 {
	sign := uint16(math.Float32bits(x)>>16) & 0x8000
	size := math.Abs(float64(x))
	if size < 0x1p-14 { // subnormal numbers are multiples of 2^-24
		return sign | uint16(math.RoundToEven(size*0x1p24))
	}
	// The exponents of float32 and float16 have biases that differ by 112. A value of 2^16 or more gets the bits of
	// infinity.
	return sign | roundOff(math.Float32bits(float32(min(size, 0x1p16)*0x1p-112)), 13)
}

// fromFloat16 converts the bits of a finite float16 to a float32.
func fromFloat16(bits uint16) float32 {
	return math.Float32frombits(uint32(bits&0x8000)<<16|uint32(bits&0x7fff)<<13) * 0x1p112
}
