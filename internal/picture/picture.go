package picture

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"image"
	"runtime"

	// The formats that image.Decode knows.
	_ "image/gif"
	_ "image/jpeg"

	_ "golang.org/x/image/bmp"
	_ "golang.org/x/image/tiff"
	_ "golang.org/x/image/webp"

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
	pixels, _, err := image.Decode(bytes.NewReader(data))
	if err != nil {
		return rollout.Picture{}, fmt.Errorf("the %s file is cut or damaged (%w): save it again", format, err)
	}
	if m := readMetadata(format, data); m.rewrite || !opaque(pixels) {
		pixels = upright(onWhite(pixels), m.orientation)
		data, err = encode(pixels)
		if err != nil {
			return rollout.Picture{}, err
		}
	}
	size := pixels.Bounds().Size()
	return rollout.Picture{SHA256: hash(data), Width: size.X, Height: size.Y, File: &file{data: data}}, nil
}

// Check reads only the head of a file, and returns the name of its format. It refuses what is no picture or is
// above a limit. Only [New] finds a file that is cut.
func Check(data []byte) (format string, err error) {
	if len(data) > MaxBytes {
		return "", fmt.Errorf("the picture has %d bytes, and the limit is %d: make it smaller", len(data), MaxBytes)
	}
	format = Format(data)
	switch format {
	case "":
		return "", errors.New("the bytes are not a picture in PNG, JPEG, GIF, WebP, BMP or TIFF: convert it to PNG")
	case "SVG", "AVIF", "HEIC":
		return "", fmt.Errorf("the picture is in %s, which focus does not decode: convert it to PNG", format)
	}
	head, _, err := image.DecodeConfig(bytes.NewReader(data))
	if err != nil {
		return "", fmt.Errorf("the %s file is cut or damaged (%w): save it again", format, err)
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
