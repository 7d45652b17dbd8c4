package vectorsha

import (
	"crypto/sha256"
	"hash"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// ours returns the hash of this package, also on a processor with SHA instructions.
func ours(t testing.TB) hash.Cloner {
	t.Helper()
	if !canRun() {
		t.Skip("this processor has no AVX-512")
	}
	d := new(digest)
	d.Reset()
	return d
}

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func TestEachLengthHasTheStandardSum(t *testing.T) {
	h, data := ours(t), noise(4*groupBytes)
	for from := range len(data) + 1 {
		h.Reset()
		_, _ = h.Write(data[from:])
		want := sha256.Sum256(data[from:])
		require.Equal(t, want[:], h.Sum(nil), "%d bytes", len(data)-from)
	}
}

func TestPiecesSumsAndClonesDoNotChangeTheResult(t *testing.T) {
	got, want := ours(t), sha256.New()
	random := rand.New(rand.NewPCG(1, 2))
	for rest := noise(1 << 20); len(rest) > 0; {
		n := min(len(rest), random.IntN(1<<random.IntN(13)))
		_, _ = got.Write(rest[:n])
		want.Write(rest[:n])
		rest = rest[n:]
		if random.IntN(3) > 0 {
			continue
		}
		clone, err := got.Clone()
		require.NoError(t, err)
		_, _ = got.Write([]byte("only in the original"))
		got = clone
		require.Equal(t, want.Sum([]byte("x")), got.Sum([]byte("x")), "%d bytes before the end", len(rest))
	}
}

func BenchmarkWrite(b *testing.B) {
	data := noise(1 << 16)
	for name, h := range map[string]hash.Hash{"vector": ours(b), "standard": sha256.New()} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(data)))
			for b.Loop() {
				h.Write(data)
			}
		})
	}
}
