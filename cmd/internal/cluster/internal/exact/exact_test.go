package exact

import (
	"bytes"
	"encoding/json"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

type sample struct {
	Zero, None  *float64
	Empty, Null []float32
	IDs         []int32
	Text        string
	Raw         json.RawMessage
	Counts      map[string][]bool
	Pair        *[2]int
	At, Never   time.Time
	Large       uint64
}

func written(t testing.TB) (sample, []byte) {
	s := sample{
		Zero: new(0.0), Empty: []float32{}, IDs: []int32{1, -1}, Text: "\xff<", Raw: []byte(`{"a":  2.0}`),
		Counts: map[string][]bool{"": {true, false}}, Pair: &[2]int{0, -7}, At: time.Unix(5, 6), Large: 1 << 63,
	}
	var b bytes.Buffer
	require.NoError(t, Write(&b, s))
	return s, b.Bytes()
}

func TestAValueArrivesAsItWas(t *testing.T) {
	want, b := written(t)
	var got sample
	require.NoError(t, Read(bytes.NewReader(b), &got))
	assert.Equal(t, want, got)
	for n := range b {
		assert.Error(t, Read(bytes.NewReader(b[:n]), new(sample)), "cut at %d", n)
	}
	assert.Error(t, Read(bytes.NewReader(append(b, 0)), new(sample)))
	assert.Error(t, Write(io.Discard, struct{ Err error }{}))
}

func FuzzRead(f *testing.F) {
	_, b := written(f)
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		var got sample
		if Read(bytes.NewReader(b), &got) == nil {
			require.NoError(t, Write(io.Discard, got))
		}
	})
}

func TestSharedBytesTravelOnce(t *testing.T) {
	a, b := bytes.Repeat([]byte("a"), largeBytes+1), bytes.Repeat([]byte("b"), largeBytes+1)
	want := [][]byte{a, b, a[:largeBytes], nil, {}}
	for range 2 * recent {
		want = append(want, a, b)
	}
	var message bytes.Buffer
	require.NoError(t, Write(&message, want))
	require.Less(t, message.Len(), 4*largeBytes)
	var got [][]byte
	require.NoError(t, Read(&message, &got))
	require.Equal(t, want, got)
	require.Same(t, &got[1][0], &got[len(got)-1][0])
}
