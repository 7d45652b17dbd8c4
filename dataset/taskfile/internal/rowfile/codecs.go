package rowfile

import (
	"encoding/binary"
	"errors"
	"sync"

	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/golang/snappy"
)

// registerCodecs makes the Arrow library accept the same compressed Parquet pages as pyarrow. The library has one table
// of codecs for the whole process.
var registerCodecs = sync.OnceValue(func() error {
	lenient, errSnappy := compress.GetCodec(compress.Codecs.Snappy)
	raw, errLZ4 := compress.GetCodec(compress.Codecs.Lz4Raw)
	compress.RegisterCodec(compress.Codecs.Snappy, strictSnappy{lenient})
	compress.RegisterCodec(compress.Codecs.Lz4, oldLZ4{raw})
	return errors.Join(errSnappy, errLZ4)
})

// strictSnappy is a Snappy codec for Parquet. It refuses damage that the Arrow library's codec takes for an extension
// of the format. It accepts a page without bytes, which Spark writes if all values are null.
type strictSnappy struct{ compress.Codec }

func (strictSnappy) DecodeWithError(dst, src []byte) ([]byte, error) {
	if len(src) == 0 {
		return dst[:0], nil
	}
	return snappy.Decode(dst, src)
}

// oldLZ4 reads Parquet's deprecated codec LZ4. Hadoop writes blocks that each begin with their two sizes, and other
// writers one block without them.
type oldLZ4 struct{ compress.Codec }

func (c oldLZ4) DecodeWithError(dst, src []byte) ([]byte, error) {
	// Nothing says which of the two forms of LZ4 a page has. Try Hadoop's form first, and read the page as one block
	// unless that form fits to the last byte.
	out, in := dst, src
	for len(in) >= 8 {
		size := int64(binary.BigEndian.Uint32(in))
		packed := int64(binary.BigEndian.Uint32(in[4:]))
		in = in[8:]
		if size > int64(len(out)) || packed > int64(len(in)) {
			break
		}
		if block, err := compress.Decode(c.Codec, out[:size], in[:packed]); err != nil || int64(len(block)) != size {
			break
		}
		out, in = out[size:], in[packed:]
		if len(in) == 0 {
			return dst[:len(dst)-len(out)], nil
		}
	}
	return compress.Decode(c.Codec, dst, src)
}
