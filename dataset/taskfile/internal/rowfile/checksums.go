package rowfile

import (
	"bufio"
	"context"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/thrift/lib/go/thrift"
)

// verifyChecksums compares the pages of a row group with their checksums, which the library ignores.
func verifyChecksums(f io.ReaderAt, group *metadata.RowGroupMetaData) error {
	for i := range group.NumColumns() {
		column, err := group.ColumnChunk(i)
		if err != nil {
			return unreadable(err)
		}
		start := column.DataPageOffset()
		if at := column.DictionaryPageOffset(); at > 0 {
			start = min(start, at)
		}
		if err := verifyPages(io.NewSectionReader(f, start, column.TotalCompressedSize())); err != nil {
			return unreadable(fmt.Errorf("column %q: %w", column.PathInSchema(), err))
		}
	}
	return nil
}

// verifyPages stops at the first page without a checksum, because writers give one to all pages or to
// none. It leaves damaged headers to the library.
func verifyPages(column io.Reader) error {
	in := bufio.NewReader(column)
	headers := thrift.NewTCompactProtocolConf(&thrift.StreamTransport{Reader: in}, nil)
	for page := 1; ; page++ {
		size, want, ok := pageChecksum(headers)
		if !ok {
			return nil
		}
		sum := crc32.NewIEEE()
		if _, err := io.CopyN(sum, in, int64(size)); err != nil {
			return fmt.Errorf("page %d: %w", page, err)
		}
		if sum.Sum32() != uint32(want) {
			return fmt.Errorf("page %d does not match its checksum", page)
		}
	}
}

// pageChecksum reads a PageHeader of parquet.thrift, and reports whether it has a checksum.
func pageChecksum(in thrift.TProtocol) (size, sum int32, ok bool) {
	const sizeField, checksumField = 3, 4
	ctx := context.Background()
	_, err := in.ReadStructBegin(ctx)
	for err == nil {
		_, kind, field, errField := in.ReadFieldBegin(ctx)
		switch {
		case errField != nil:
			err = errField
		case kind == thrift.STOP:
			return size, sum, ok && in.ReadStructEnd(ctx) == nil
		case field == sizeField:
			size, err = in.ReadI32(ctx)
		case field == checksumField:
			sum, err = in.ReadI32(ctx)
			ok = true
		default:
			err = in.Skip(ctx, kind)
		}
	}
	return 0, 0, false
}
