package picture

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/png"
)

func opaque(pixels image.Image) bool {
	known, ok := pixels.(interface{ Opaque() bool })
	return ok && known.Opaque()
}

// onWhite returns the pixels with 8 bits, over a white ground. It rounds as Pillow does.
func onWhite(format string, pixels image.Image) *image.RGBA {
	at, from := colours(format, pixels), pixels.Bounds().Min
	out := image.NewRGBA(image.Rectangle{Max: pixels.Bounds().Size()})
	for y := range out.Rect.Dy() {
		for x := range out.Rect.Dx() {
			c := at(from.X+x, from.Y+y)
			blended := func(value uint8) uint8 { return 0xff - uint8((int(0xff-value)*int(c.A)+0x7f)/0xff) }
			out.SetRGBA(x, y, color.RGBA{R: blended(c.R), G: blended(c.G), B: blended(c.B), A: 0xff})
		}
	}
	return out
}

// upright turns and mirrors the pixels as an EXIF orientation says.
func upright(in *image.RGBA, orientation int) *image.RGBA {
	if orientation < 2 || orientation > 8 {
		return in
	}
	width, height := in.Rect.Dx(), in.Rect.Dy()
	mirrorX := orientation == 2 || orientation == 3 || orientation == 7 || orientation == 8
	mirrorY := orientation == 3 || orientation == 4 || orientation == 6 || orientation == 7
	transpose := orientation >= 5
	size := image.Pt(width, height)
	if transpose {
		size = image.Pt(height, width)
	}
	out := image.NewRGBA(image.Rectangle{Max: size})
	for y := range height {
		for x := range width {
			to := image.Pt(x, y)
			if mirrorX {
				to.X = width - 1 - x
			}
			if mirrorY {
				to.Y = height - 1 - y
			}
			if transpose {
				to = image.Pt(to.Y, to.X)
			}
			out.SetRGBA(to.X, to.Y, in.RGBAAt(x, y))
		}
	}
	return out
}

func encode(pixels image.Image) ([]byte, error) {
	var out bytes.Buffer
	encoder := png.Encoder{CompressionLevel: png.BestSpeed}
	if err := encoder.Encode(&out, pixels); err != nil {
		return nil, fmt.Errorf("write the picture as a PNG: %w", err)
	}
	if out.Len() > MaxBytes {
		return nil, fmt.Errorf("the picture must be written again as a PNG, which has %d bytes, and the limit is %d: make it smaller", out.Len(), MaxBytes)
	}
	return bytes.Clone(out.Bytes()), nil
}
