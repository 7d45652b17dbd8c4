package codetask

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func compressed(t *testing.T, pickle string) []byte {
	var b bytes.Buffer
	w, err := zlib.NewWriterLevel(&b, zlib.HuffmanOnly)
	require.NoError(t, err)
	_, err = w.Write([]byte(pickle))
	require.NoError(t, err)
	require.NoError(t, w.Close())
	return b.Bytes()
}

func TestPickledText(t *testing.T) {
	// These are pickle.dumps("[1]", protocol) of Python, and parts of them.
	const (
		protocol2 = "\x80\x02X\x03\x00\x00\x00[1]q\x00."
		protocol5 = "\x80\x05\x95\x07\x00\x00\x00\x00\x00\x00\x00\x8c\x03[1]\x94."
	)
	textOf := func(data []byte) string {
		text, _ := unpackText(base64.StdEncoding.EncodeToString(data))
		return text
	}
	for _, c := range []struct{ name, pickle string }{{"protocol 2", protocol2}, {"protocol 5", protocol5}} {
		t.Run(c.name, func(t *testing.T) {
			endOfText := strings.Index(c.pickle, "]") + 1
			for n := range endOfText {
				assert.Empty(t, textOf(compressed(t, c.pickle[:n])), "cut after %d bytes", n)
			}
			whole := compressed(t, c.pickle)
			assert.Equal(t, "[1]", textOf(whole))
			assert.Empty(t, textOf(compressed(t, "x"+c.pickle[1:])), "it does not begin as a pickle")
			whole[len(whole)-1]++
			assert.Empty(t, textOf(whole), "the checksum is wrong")
		})
	}
}

func TestTheLengthOfPackedTestsDecidesBeforeTheyAreRead(t *testing.T) {
	for _, c := range []struct {
		name, length string
		packedBytes  int
		want         string
	}{
		{"above the limit of any row", "\x00\x00\x10\x40", 11 << 20, "have 1025 MiB, and those of this row may have 1024 MiB"},
		{"too much for a small row", "\x00\x00\x10\x10", 0, "have 257 MiB, and those of this row may have 256 MiB"},
		{"a larger row may have more", "\x00\x00\x00\x20", 4 << 20, "have 512 MiB, and those of this row may have 400 MiB"},
	} {
		t.Run(c.name, func(t *testing.T) {
			packed := base64.StdEncoding.EncodeToString(compressed(t, "\x80\x04X"+c.length+"[1]"))
			_, err := unpackText(packed + strings.Repeat("A", c.packedBytes))
			assert.ErrorContains(t, err, c.want)
		})
	}
}
