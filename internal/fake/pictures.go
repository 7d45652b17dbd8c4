package fake

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/fnv"
	"image"
	"math"
	"net/http"
	"slices"
	"sync"

	"focus/internal/turn/picture"
	"focus/rollout"
)

// Pictures describes a model that takes pictures as Qwen3-VL does. The zero value is a text model.
type Pictures struct {
	// Pad is the id of <|image_pad|>. A picture repeats it once for each patch of 32×32 pixels.
	Pad rollout.TokenID
	// Limit is like vLLM's --limit-mm-per-prompt; 0 means no limit.
	Limit int
}

// Picture is a picture as the model sees it.
type Picture struct {
	// SHA256 is the hash of its bytes, in hexadecimal.
	SHA256        string
	Width, Height int
	// UUID is the name that a request to vLLM gave it.
	UUID string
}

// These are the values of Qwen3-VL: the side of a patch after merging, and the most that one side
// of a picture may be longer than the other.
const (
	patchSide = 32
	maxRatio  = 200
)

// patches returns the number of its ids. Python rounds halves to the even number.
func (p Picture) patches() int {
	side := func(pixels int) int { return max(1, int(math.RoundToEven(float64(pixels)/patchSide))) }
	return side(p.Width) * side(p.Height)
}

// sentPicture is a picture as it stands in the body of a request.
type sentPicture struct {
	url  []byte // with its quotes
	uuid string
}

// parseImageData reads the pictures of a request to SGLang.
func (r *Request) parseImageData(s *scanner) error {
	return s.list(func() error {
		url, err := s.quoted()
		r.sent = append(r.sent, sentPicture{url: url})
		return err
	})
}

// parseContentParts reads the pictures of a request to vLLM, which ignores parts of an unknown type.
func (r *Request) parseContentParts(s *scanner) error {
	return s.list(func() error {
		var part sentPicture
		var kind string
		err := s.object(func(name string) (err error) {
			switch name {
			case "type":
				kind, err = s.text()
			case "url":
				part.url, err = s.quoted()
			case "uuid":
				part.uuid, err = s.text()
			default:
				err = s.skip()
			}
			return err
		})
		if kind == "image_url" && r.generate {
			r.sent = append(r.sent, part)
		}
		return err
	})
}

// expand puts the ids of the pictures into the prompt. Like the real servers, it lets most mistakes pass.
func (s *Server) expand(r *Request) *refusal {
	c := s.config.Pictures
	switch {
	case len(r.sent) == 0, c.Pad == 0 && s.config.SGLang:
		return nil
	case c.Pad == 0:
		return badPicture(s.config.Model + " is not a multimodal model")
	case c.Limit > 0 && len(r.sent) > c.Limit:
		return badPicture(fmt.Sprintf("At most %d image(s) may be provided in one prompt. Set `--limit-mm-per-prompt` to increase this limit.", c.Limit))
	}
	for _, sent := range r.sent {
		p, err := s.pictures.read(sent)
		if err != nil {
			return badPicture(err.Error())
		}
		r.Pictures = append(r.Pictures, p)
	}
	marks := 0
	expanded := make([]rollout.TokenID, 0, len(r.Prompt))
	for _, id := range r.Prompt {
		expanded = append(expanded, id)
		if id != c.Pad {
			continue
		}
		if marks < len(r.Pictures) {
			expanded = append(expanded, slices.Repeat([]rollout.TokenID{id}, r.Pictures[marks].patches()-1)...)
		}
		marks++
	}
	if s.config.SGLang && marks > len(r.Pictures) || !s.config.SGLang && marks < len(r.Pictures) {
		return &refusal{status: http.StatusInternalServerError, kind: "InternalServerError", message: "the pictures do not fit their marks"}
	}
	r.Prompt = expanded
	r.raw = nil
	return nil
}

func badPicture(message string) *refusal {
	return &refusal{status: http.StatusBadRequest, kind: "BadRequestError", message: message}
}

// pixels returns a hash of its picture for each id that a picture has.
func (r *Request) pixels() (hashes []uint64) {
	for _, p := range r.Pictures {
		h := fnv.New64a()
		h.Write([]byte(p.SHA256))
		hashes = append(hashes, slices.Repeat([]uint64{h.Sum64()}, p.patches())...)
	}
	return hashes
}

// maxNamed is how many pictures a server remembers by their uuid.
const maxNamed = 1 << 16

// pictureCache is vLLM's cache of pictures. It trusts a uuid, whatever bytes come with it.
type pictureCache struct {
	mu    sync.Mutex
	named map[string]Picture
}

func (c *pictureCache) read(sent sentPicture) (Picture, error) {
	c.mu.Lock()
	p, known := c.named[sent.uuid]
	c.mu.Unlock()
	if known {
		return p, nil
	}
	p, err := decodePicture(sent)
	if err != nil || sent.uuid == "" {
		return p, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.named == nil || len(c.named) >= maxNamed {
		c.named = map[string]Picture{}
	}
	c.named[sent.uuid] = p
	return p, nil
}

// decodePicture reads only the head and the end of a file, so that the server needs little CPU time.
func decodePicture(sent sentPicture) (Picture, error) {
	if sent.url == nil {
		return Picture{}, errors.New("Cache miss for image, but data is not provided") //nolint:staticcheck // vLLM's own words
	}
	data, err := picture.DecodeBase64(string(bytes.Trim(sent.url, `"`)))
	if err != nil {
		return Picture{}, err
	}
	head, format, err := image.DecodeConfig(bytes.NewReader(data))
	switch {
	case err != nil:
		return Picture{}, errors.New("cannot identify image file")
	case format == "png" && !bytes.Contains(data[max(0, len(data)-12):], []byte("IEND")):
		return Picture{}, errors.New("image file is truncated")
	case max(head.Width, head.Height) > maxRatio*min(head.Width, head.Height):
		return Picture{}, fmt.Errorf("absolute aspect ratio must be smaller than %d", maxRatio)
	}
	sum := sha256.Sum256(data)
	return Picture{SHA256: hex.EncodeToString(sum[:]), Width: head.Width, Height: head.Height, UUID: sent.uuid}, nil
}
