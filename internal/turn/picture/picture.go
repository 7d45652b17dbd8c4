package picture

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"image"
	"runtime"

	"focus/rollout"
)

// The limits of pictures.
const (
	// MaxBytes is the size of one file, also after it was written again as a PNG.
	MaxBytes = 32 << 20
	// MaxPixels is the width times the height of one picture.
	MaxPixels = 50_000_000
	// MaxInRollout is how many pictures a task, one observation or one conversation may have.
	MaxInRollout = 500
)

// MaxRatio is how many times one side may be as long as the other for Qwen's models. It is the limit of smart_resize
// in transformers 5.19. [New] does not apply it, because other models have none.
const MaxRatio = 200

// IsSliver reports whether the sides of a picture are above MaxRatio.
func IsSliver(p rollout.Picture) bool {
	return max(p.Width, p.Height) > MaxRatio*min(p.Width, p.Height)
}

// ErrUnknown refuses bytes that have no known format.
var ErrUnknown = errors.New("the bytes are not a picture in PNG, JPEG, GIF, WebP, BMP or TIFF: convert it to PNG")

// ErrTooMany says that a task, an observation or a conversation has more than MaxInRollout pictures.
var ErrTooMany = fmt.Errorf("more than %d pictures, which is the limit for a rollout", MaxInRollout)

// decoding lets one picture for each core be decoded at a time, because pixels take far more memory than files.
var decoding = make(chan struct{}, runtime.GOMAXPROCS(0))

// New checks the bytes of a picture file, and makes them unambiguous. The picture may keep data, so do not
// change it afterwards. The caller adds to an error where the file came from.
func New(data []byte) (rollout.Picture, error) {
	format, err := Check(data)
	if err != nil {
		return rollout.Picture{}, err
	}
	decoding <- struct{}{}
	defer func() { <-decoding }()
	pixels, err := decode(format, data)
	if err != nil {
		return rollout.Picture{}, err
	}
	source := ""
	if m := readMetadata(format, data); m.rewrite || !opaque(pixels) {
		source = hash(data)
		pixels = upright(onWhite(format, pixels), m.orientation)
		data, err = encode(pixels)
		if err != nil {
			return rollout.Picture{}, err
		}
	}
	size := pixels.Bounds().Size()
	return rollout.Picture{SHA256: hash(data), Width: size.X, Height: size.Y, File: &file{data: data, source: source}}, nil
}

// SourceHash returns the hash of the bytes that [New] was given, if New has written them again as a PNG.
// That PNG has other bytes with another release of Go, so its own hash cannot show that a file is unchanged.
func SourceHash(p rollout.Picture) (sha256 string, isRewritten bool) {
	if f, ok := p.File.(*file); ok && f.source != "" {
		return f.source, true
	}
	return p.SHA256, false
}

// Check reads only the head of a file, and returns the name of its format. It refuses what is no picture or is
// above a limit. Only [New] finds a file that is cut.
func Check(data []byte) (format string, err error) {
	if len(data) > MaxBytes {
		return "", fmt.Errorf("the picture has %d bytes, and the limit is %d: make it smaller", len(data), MaxBytes)
	}
	if len(data) == 0 {
		return "", errors.New("the picture is empty, with 0 bytes: save it again")
	}
	format = Format(data)
	switch format {
	case "":
		return "", ErrUnknown
	case "SVG", "AVIF", "HEIC":
		return "", notDecoded(format)
	}
	if variant := unknownVariant(format, data); variant != "" {
		return "", notDecoded(variant)
	}
	head, _, err := image.DecodeConfig(bytes.NewReader(data))
	if err != nil {
		return "", decodeError(format, err)
	}
	if head.Width < 1 || head.Height < 1 {
		return "", fmt.Errorf("the picture has %d×%d pixels: it is empty", head.Width, head.Height)
	}
	if head.Width > MaxPixels/head.Height {
		return "", fmt.Errorf("the picture has %d×%d pixels, and the limit is %d: make it smaller", head.Width, head.Height, MaxPixels)
	}
	return format, nil
}

func hash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}
