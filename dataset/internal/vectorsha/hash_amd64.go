package vectorsha

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"

	"github.com/klauspost/cpuid/v2"
	"golang.org/x/sys/cpu"
)

// New returns a SHA-256. It is also a [hash.Cloner].
func New() hash.Hash {
	if !canRun() || cpuid.CPU.Has(cpuid.SHA) {
		return sha256.New()
	}
	d := new(digest)
	d.Reset()
	return d
}

// canRun asks package cpu, which obeys GODEBUG=cpu.avx512vl=off.
func canRun() bool { return cpu.X86.HasAVX2 && cpu.X86.HasAVX512F && cpu.X86.HasAVX512VL }

// groupBytes is the size of the eight blocks whose message schedules are computed together.
const groupBytes = 8 * sha256.BlockSize

// compress adds the first blocks of a group to the state. blocks is from 1 to 8.
//
//go:noescape
func compress(state *[8]uint32, group *[groupBytes]byte, blocks int, k *[64]uint32)

type digest struct {
	state [8]uint32
	// The first held bytes of group are not in the state yet.
	group  [groupBytes]byte
	held   int
	length uint64
}

func (*digest) Size() int                     { return sha256.Size }
func (*digest) BlockSize() int                { return sha256.BlockSize }
func (d *digest) Clone() (hash.Cloner, error) { return new(*d), nil }

func (d *digest) Reset() {
	*d = digest{state: [8]uint32{0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19}}
}

func (d *digest) Write(p []byte) (int, error) {
	d.add(p)
	return len(p), nil
}

func (d *digest) add(p []byte) {
	d.length += uint64(len(p))
	for len(p) > 0 {
		if d.held == 0 && len(p) >= groupBytes {
			compress(&d.state, (*[groupBytes]byte)(p), groupBytes/sha256.BlockSize, &roundConstants)
			p = p[groupBytes:]
			continue
		}
		n := copy(d.group[d.held:], p)
		d.held += n
		p = p[n:]
		if d.held == groupBytes {
			d.flush()
		}
	}
}

// flush adds all whole blocks that are held to the state.
func (d *digest) flush() {
	if blocks := d.held / sha256.BlockSize; blocks > 0 {
		compress(&d.state, &d.group, blocks, &roundConstants)
		d.held = copy(d.group[:], d.group[blocks*sha256.BlockSize:d.held])
	}
}

func (d *digest) Sum(b []byte) []byte {
	d.flush() // before the copy, because a row asks for a sum at each turn
	end := *d
	// The padding ends eight bytes before the end of a block. These get the length in bits.
	padding := [sha256.BlockSize + 8]byte{0x80}
	size := sha256.BlockSize - (d.held+8)%sha256.BlockSize
	end.add(binary.BigEndian.AppendUint64(padding[:size], 8*d.length))
	end.flush()
	for _, word := range end.state {
		b = binary.BigEndian.AppendUint32(b, word)
	}
	return b
}

// roundConstants is K of FIPS 180-4, section 4.2.2.
var roundConstants = [64]uint32{
	0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
	0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
	0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
	0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
	0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
	0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
	0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
	0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
}
