package dataset

import (
	"fmt"

	"github.com/apache/arrow/go/v17/arrow/ipc"
)

// Compression says how the record batches of a shard are compressed. It is part of the Arrow format,
// so readers need no option for it. The empty value is [Uncompressed].
type Compression string

const (
	// Uncompressed shards can be mapped into memory and read without a copy.
	Uncompressed Compression = "none"
	// LZ4 needs less CPU time than [Zstd].
	LZ4 Compression = "lz4"
	// Zstd gives the smallest files.
	Zstd Compression = "zstd"
)

// Validate returns an error for an unknown compression.
func (c Compression) Validate() error {
	if c != "" && c != Uncompressed && c.options() == nil {
		return fmt.Errorf("compression: %q is unknown: use %s, %s or %s", c, Uncompressed, LZ4, Zstd)
	}
	return nil
}

func (c Compression) options() []ipc.Option {
	switch c {
	case LZ4:
		return []ipc.Option{ipc.WithLZ4()}
	case Zstd:
		return []ipc.Option{ipc.WithZstd()}
	}
	return nil
}
