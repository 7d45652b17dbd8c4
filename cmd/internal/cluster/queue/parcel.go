package queue

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"hash/crc32"
	"io"

	"github.com/minio/minlz"
	"github.com/nats-io/nats.go/jetstream"

	"focus/cmd/internal/cluster/internal/exact"
)

// Parcel stands for a value of any size in a call. Its compressed chunks lie in a stream, except the last.
//
// The object store of NATS is not used, because it sends all chunks without waiting for the other side.
type Parcel struct {
	ID     string
	Size   int
	Chunks []chunk
	Last   []byte
}

type chunk struct {
	Sequence uint64
	CRC      uint32
}

var errDamaged = errors.New("the queue has lost a part of the message")

// Pack stores a value. Call [Queue.Drop] when it was read.
func (q *Queue) Pack(ctx context.Context, value any) (Parcel, error) {
	p := &packer{ctx: ctx, q: q, ID: rand.Text()}
	err := exact.Write(p, value)
	if err == nil {
		err = p.compress()
	}
	if err != nil {
		q.Drop(ctx, p.Parcel)
		return Parcel{}, err
	}
	return p.Parcel, nil
}

type packer struct {
	Parcel
	ctx  context.Context
	q    *Queue
	open []byte
}

// compress moves the open chunk to Last.
func (p *packer) compress() (err error) {
	p.Last, err = minlz.Encode(p.Last, p.open, minlz.LevelFastest)
	p.open = p.open[:0]
	return err
}

func (p *packer) Write(b []byte) (int, error) {
	for rest := b; len(rest) > 0; {
		n := min(len(rest), p.q.chunk-len(p.open))
		p.open = append(p.open, rest[:n]...)
		rest = rest[n:]
		if len(rest) == 0 {
			break
		}
		if err := p.compress(); err != nil {
			return 0, err
		}
		stored, err := p.q.js.Publish(p.ctx, p.q.subject(parcels, p.ID), p.Last)
		if err != nil {
			return 0, err
		}
		p.Chunks = append(p.Chunks, chunk{stored.Sequence, crc32.ChecksumIEEE(p.Last)})
	}
	p.Size += len(b)
	return len(b), nil
}

// Unpack reads a parcel into a zero value.
func (q *Queue) Unpack(ctx context.Context, p Parcel, into any) (err error) {
	u := &unpacker{ctx: ctx, left: p}
	if len(p.Chunks) > 0 {
		u.stream, err = q.js.Stream(ctx, q.stream(parcels))
		if err != nil {
			return err
		}
	}
	return exact.Read(u, into)
}

type unpacker struct {
	ctx    context.Context
	stream jetstream.Stream
	left   Parcel
	buffer []byte
	open   bytes.Reader
}

func (u *unpacker) Len() int { return u.left.Size + u.open.Len() }

func (u *unpacker) Read(b []byte) (int, error) {
	if err := u.fill(); err != nil {
		return 0, err
	}
	return u.open.Read(b)
}

func (u *unpacker) ReadByte() (byte, error) {
	if err := u.fill(); err != nil {
		return 0, err
	}
	return u.open.ReadByte()
}

// fill opens the next chunk if the present one is read.
func (u *unpacker) fill() (err error) {
	var packed []byte
	switch {
	case u.open.Len() > 0:
		return nil
	case len(u.left.Chunks) > 0:
		m, err := u.stream.GetMsg(u.ctx, u.left.Chunks[0].Sequence)
		if err != nil {
			return err
		}
		if crc32.ChecksumIEEE(m.Data) != u.left.Chunks[0].CRC {
			return errDamaged
		}
		packed = m.Data
		u.left.Chunks = u.left.Chunks[1:]
	case u.left.Last == nil:
		return io.ErrUnexpectedEOF
	default:
		packed = u.left.Last
		u.left.Last = nil
	}
	u.buffer, err = minlz.Decode(u.buffer, packed)
	u.left.Size -= len(u.buffer)
	u.open.Reset(u.buffer)
	return err
}

// Drop deletes the chunks of a parcel. If that fails, the stream deletes them after an hour.
func (q *Queue) Drop(ctx context.Context, p Parcel) {
	if len(p.Chunks) == 0 {
		return
	}
	if s, err := q.js.Stream(ctx, q.stream(parcels)); err == nil {
		_ = s.Purge(ctx, jetstream.WithPurgeSubject(q.subject(parcels, p.ID)))
	}
}
