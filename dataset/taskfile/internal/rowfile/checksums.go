package rowfile

import (
	"bufio"
	"context"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/arrow-go/v18/parquet/schema"
	"github.com/apache/thrift/lib/go/thrift"
)

// verifyGroup compares the pages of a Parquet row group with their checksums, which the Arrow library ignores. It also
// refuses pages whose size shows a text that is too long, before they take any memory.
func verifyGroup(f io.ReaderAt, group *metadata.RowGroupMetaData) error {
	for i := range group.NumColumns() {
		column, err := group.ColumnChunk(i)
		if err != nil {
			return unreadable(err)
		}
		start := column.DataPageOffset()
		if at := column.DictionaryPageOffset(); at > 0 {
			start = min(start, at)
		}
		pages := func() io.Reader { return io.NewSectionReader(f, start, column.TotalCompressedSize()) }
		if err := verifyPages(pages()); err != nil {
			return unreadable(fmt.Errorf("column %q: %w", column.PathInSchema(), err))
		}
		_, isText := group.Schema.Column(i).LogicalType().(schema.StringLogicalType)
		if isText && column.TotalUncompressedSize() > maxRow && hasLongValue(pages()) {
			return fmt.Errorf("column %q: a row is %w", column.PathInSchema(), errLongRow)
		}
	}
	return nil
}

// verifyPages compares the pages of a Parquet column with their checksums. It stops at the first page without a
// checksum, because writers give one to all pages or to none. It leaves damaged headers to the Arrow library.
func verifyPages(column io.Reader) error {
	in := bufio.NewReader(column)
	headers := thrift.NewTCompactProtocolConf(&thrift.StreamTransport{Reader: in}, nil)
	for page := 1; ; page++ {
		h, err := readPageHeader(headers)
		if err != nil || h.checksum == nil {
			return nil
		}
		sum := crc32.NewIEEE()
		if _, err := io.CopyN(sum, in, int64(h.size)); err != nil {
			return fmt.Errorf("page %d: %w", page, err)
		}
		if sum.Sum32() != uint32(*h.checksum) {
			return fmt.Errorf("page %d does not match its checksum", page)
		}
	}
}

// hasLongValue reports whether the values of some page of a Parquet column are on average longer than a row may be.
func hasLongValue(column io.Reader) bool {
	in := bufio.NewReader(column)
	headers := thrift.NewTCompactProtocolConf(&thrift.StreamTransport{Reader: in}, nil)
	for {
		h, err := readPageHeader(headers)
		if err != nil {
			return false
		}
		if h.values > 0 && h.unpacked/h.values > maxRow {
			return true
		}
		if _, err := in.Discard(int(h.size)); err != nil {
			return false
		}
	}
}

// pageHeader has some fields of a PageHeader of parquet.thrift.
type pageHeader struct {
	unpacked, size, values int32
	checksum               *int32
}

func readPageHeader(in thrift.TProtocol) (h pageHeader, err error) {
	// These are the numbers of the fields in parquet.thrift.
	const (
		unpacked   = 2
		size       = 3
		checksum   = 4
		data       = 5
		dictionary = 7
		dataV2     = 8
		values     = 1 // this field is inside the headers data, dictionary and dataV2
	)
	ctx := context.Background()
	err = readStruct(in, func(field int16, kind thrift.TType) (err error) {
		switch field {
		case unpacked:
			h.unpacked, err = in.ReadI32(ctx)
		case size:
			h.size, err = in.ReadI32(ctx)
		case checksum:
			h.checksum = new(int32)
			*h.checksum, err = in.ReadI32(ctx)
		case data, dictionary, dataV2:
			err = readStruct(in, func(field int16, kind thrift.TType) (err error) {
				if field != values {
					return in.Skip(ctx, kind)
				}
				h.values, err = in.ReadI32(ctx)
				return err
			})
		default:
			err = in.Skip(ctx, kind)
		}
		return err
	})
	return h, err
}

// readStruct reads a Thrift struct. It calls read for each field, which must read or skip the field's value.
func readStruct(in thrift.TProtocol, read func(field int16, kind thrift.TType) error) error {
	ctx := context.Background()
	if _, err := in.ReadStructBegin(ctx); err != nil {
		return err
	}
	for {
		_, kind, field, err := in.ReadFieldBegin(ctx)
		if err != nil {
			return err
		}
		if kind == thrift.STOP {
			return in.ReadStructEnd(ctx)
		}
		if err := read(field, kind); err != nil {
			return err
		}
	}
}
