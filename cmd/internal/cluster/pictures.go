package cluster

import (
	"context"
	"fmt"
	"slices"

	"focus/cmd/internal/cluster/queue"
	"focus/internal/turn/content"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// Messages name pictures by their hashes. The bytes travel by these calls, one picture at a time, and only to
// a store that lacks them. A store takes no bytes that have another hash.
const (
	callGetPicture queue.Call[string, queue.Parcel] = "get-picture"
	callLacking    queue.Call[[]string, []string]   = "lacking"
	callPutPicture queue.Call[sentPicture, none]    = "put-picture"
)

// hashesInCall keeps a list of hashes far below the size of a message.
const hashesInCall = 500

type sentPicture struct {
	SHA256 string
	Bytes  queue.Parcel
}

// receivedFile is the bytes of a picture from another machine.
type receivedFile []byte

func (f receivedFile) Bytes() ([]byte, error) { return f, nil }

// lacking returns the hashes for which a store has no file.
func lacking(store *picture.Store, hashes []string) []string {
	return slices.DeleteFunc(slices.Clone(hashes), store.Has)
}

func hashesOf(pictures []rollout.Picture) (hashes []string) {
	for _, p := range pictures {
		hashes = append(hashes, p.SHA256)
	}
	return hashes
}

// pictures returns the hashes of all pictures that the rows and the log of a group name.
func (r result) pictures() []string {
	all := append(hashesOf(r.Rows.Pictures()), r.Replies.Pictures()...)
	slices.Sort(all)
	return slices.Compact(all)
}

// storePictures puts the pictures of a task where workers get them.
func (o *Owner) storePictures(t rollout.Task) error {
	for _, p := range content.Pictures(t.Messages) {
		if err := o.pictures.Offload(p); err != nil {
			return fmt.Errorf("task %s: %w", t.ID, err)
		}
	}
	return nil
}

func (o *Owner) sendPicture(ctx context.Context, hash string) (queue.Parcel, error) {
	data, err := o.pictures.Read(hash)
	if err != nil {
		return queue.Parcel{}, err
	}
	return o.queue.Pack(ctx, data)
}

func (o *Owner) lackingPictures(_ context.Context, hashes []string) ([]string, error) {
	return lacking(o.pictures, hashes), nil
}

func (p *ownerRun) receivePicture(ctx context.Context, sent sentPicture) (none, error) {
	var data []byte
	if err := p.queue.Unpack(ctx, sent.Bytes, &data); err != nil {
		return none{}, err
	}
	return none{}, p.pictures.Put(rollout.Picture{SHA256: sent.SHA256, File: receivedFile(data)})
}

// getPicture copies a picture from the owner to the worker's store.
func (s *session) getPicture(ctx context.Context, hash string) error {
	parcel, err := callGetPicture.Ask(ctx, s.queue, hash)
	if err != nil {
		return err
	}
	var data []byte
	if err := s.unpack(ctx, parcel, &data); err != nil {
		return err
	}
	return s.pictures.Put(rollout.Picture{SHA256: hash, File: receivedFile(data)})
}

// attachPictures gives the pictures of a task from the owner their bytes. It changes the messages in place.
func (s *session) attachPictures(ctx context.Context, t rollout.Task) error {
	for _, m := range t.Messages {
		for i, p := range m.Pictures {
			if !s.pictures.Has(p.SHA256) {
				if err := s.retry(ctx, func() error { return s.getPicture(ctx, p.SHA256) }); err != nil {
					return fmt.Errorf("get an image of task %s from the coordinator: %w", t.ID, err)
				}
			}
			m.Pictures[i].Picture = s.pictures.Attach(p.Picture)
		}
	}
	return nil
}

// getLoggedPictures gets the pictures that entries of the log name.
func (s *session) getLoggedPictures(ctx context.Context, hashes []string) {
	for _, hash := range lacking(s.pictures, hashes) {
		_ = s.getPicture(ctx, hash) // the log is a cache, and an entry without its pictures counts as missing
	}
}

// sendPictures gives the owner those pictures that it lacks. Pictures that only the log names may be lost.
func (s *session) sendPictures(ctx context.Context, hashes []string) error {
	for some := range slices.Chunk(hashes, hashesInCall) {
		wanted, err := callLacking.Ask(ctx, s.queue, some)
		if err != nil {
			return err
		}
		for _, hash := range wanted {
			if !s.pictures.Has(hash) {
				continue
			}
			if err := s.sendPicture(ctx, hash); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *session) sendPicture(ctx context.Context, hash string) error {
	data, err := s.pictures.Read(hash)
	if err != nil {
		return err
	}
	parcel, err := s.queue.Pack(ctx, data)
	if err != nil {
		return err
	}
	defer s.queue.Drop(ctx, parcel)
	_, err = callPutPicture.Ask(ctx, s.queue, sentPicture{hash, parcel})
	return err
}
