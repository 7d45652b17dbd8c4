package picture

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/gif"
	"image/jpeg"
	"slices"

	"golang.org/x/image/bmp"
	"golang.org/x/image/tiff"
	_ "golang.org/x/image/webp" // for image.Decode
)

// The tags of TIFF 6.0 that are read here.
const (
	tagCompression  = 259
	tagPhotometric  = 262
	tagFillOrder    = 266
	tagOrientation  = 274
	tagSamples      = 277
	tagPlanar       = 284
	tagFaxOptions   = 292
	tagExtraSamples = 338
)

// decode returns the first frame of a file. Where Go's decoder reads a file in another way than Pillow, it
// follows Pillow.
func decode(format string, data []byte) (image.Image, error) {
	pixels, _, err := image.Decode(bytes.NewReader(data))
	if err != nil {
		return nil, decodeError(format, err)
	}
	switch in := pixels.(type) {
	case *image.Gray:
		// Go's decoder ignores that 0 is black in a fax, which is how Pillow writes one.
		const blackIsZero = 1
		if format == "TIFF" && isFax(data) && tiffTag(data, tagPhotometric) == blackIsZero {
			for i := range in.Pix {
				in.Pix[i] ^= 0xff
			}
		}
	case *image.NRGBA:
		// Without bit masks, the fourth byte of a pixel is padding. As alpha, its zeros would hide the picture.
		const compressionAt, noMasks = 30, 0
		if format == "BMP" && binary.LittleEndian.Uint32(data[compressionAt:]) == noMasks {
			for i := 3; i < len(in.Pix); i += 4 {
				in.Pix[i] = 0xff
			}
		}
	case *image.Paletted:
		if format == "GIF" {
			return onScreen(in, data)
		}
	}
	return pixels, nil
}

// onScreen puts a frame in its place on the screen of its GIF. The rest is transparent if the frame has such a
// colour, and otherwise has the first colour.
func onScreen(frame *image.Paletted, data []byte) (image.Image, error) {
	head, err := gif.DecodeConfig(bytes.NewReader(data))
	if err != nil {
		return nil, decodeError("GIF", err)
	}
	screen := image.Rect(0, 0, head.Width, head.Height)
	if frame.Rect == screen {
		return frame, nil
	}
	ground := max(0, slices.Index(frame.Palette, color.Color(color.RGBA{})))
	out := &image.Paletted{Pix: bytes.Repeat([]byte{byte(ground)}, head.Width*head.Height), Stride: head.Width, Rect: screen, Palette: frame.Palette}
	for y := frame.Rect.Min.Y; y < frame.Rect.Max.Y; y++ {
		from := frame.PixOffset(frame.Rect.Min.X, y)
		copy(out.Pix[out.PixOffset(frame.Rect.Min.X, y):], frame.Pix[from:from+frame.Rect.Dx()])
	}
	return out, nil
}

func isFax(data []byte) bool {
	const group3, group4 = 3, 4
	compression := tiffTag(data, tagCompression)
	return compression == group3 || compression == group4
}

// unknownVariant names a valid kind of file that Go's decoder would call damaged or would misread. It returns ""
// for other files.
func unknownVariant(format string, data []byte) string {
	const flagsAt, animationFlag = 20, 2
	if format == "WebP" && len(data) > flagsAt && string(data[12:16]) == "VP8X" && data[flagsAt]&animationFlag != 0 {
		return "animated WebP"
	}
	if format != "TIFF" {
		return ""
	}
	const rgb, separate, lowestBitFirst, twoDimensions = 2, 2, 2, 1
	samples := tiffTag(data, tagSamples)
	switch {
	case samples > 1 && tiffTag(data, tagPlanar) == separate:
		return "TIFF with a plane for each colour"
	case tiffTag(data, tagPhotometric) == rgb && (samples > 4 || samples == 4 && tiffTag(data, tagExtraSamples) == 0):
		return "TIFF with a channel that is neither a colour nor alpha"
	case tiffTag(data, tagFillOrder) == lowestBitFirst && !isFax(data):
		return "TIFF with reversed bits"
	case tiffTag(data, tagFaxOptions)&twoDimensions != 0 && isFax(data):
		return "TIFF with the two-dimensional coding of Group 3"
	}
	return ""
}

// decodeError tells a kind of file that the decoder does not know from a damaged file.
func decodeError(format string, err error) error {
	if errors.As(err, new(tiff.UnsupportedError)) || errors.As(err, new(jpeg.UnsupportedError)) || errors.Is(err, bmp.ErrUnsupported) {
		return notDecoded(fmt.Sprintf("a variant of %s (%v)", format, err))
	}
	return fmt.Errorf("the %s file is cut or damaged (%w): save it again", format, err)
}

func notDecoded(format string) error {
	return fmt.Errorf("the picture is in %s, which focus does not decode: convert it to PNG", format)
}
