package picture

import (
	"image"
	"image/color"
	"image/draw"
)

// colours returns the colour at a point of a decoded file, with 8 bits and not multiplied by its alpha.
// It follows Pillow, which servers and trainers use, where package image would give another colour.
func colours(format string, pixels image.Image) func(x, y int) color.NRGBA {
	toRGB := color.YCbCrToRGB
	if format == "WebP" {
		toRGB = limitedToRGB
	}
	mixed := func(in *image.YCbCr, x, y int, alpha uint8) color.NRGBA {
		cb, cr := chroma(in, x, y)
		r, g, b := toRGB(in.Y[in.YOffset(x, y)], cb, cr)
		return color.NRGBA{R: r, G: g, B: b, A: alpha}
	}
	switch in := pixels.(type) {
	case *image.YCbCr:
		return func(x, y int) color.NRGBA { return mixed(in, x, y, 0xff) }
	case *image.NYCbCrA:
		return func(x, y int) color.NRGBA { return mixed(&in.YCbCr, x, y, in.A[in.AOffset(x, y)]) }
	case *image.NRGBA:
		return in.NRGBAAt
	case *image.NRGBA64:
		return func(x, y int) color.NRGBA {
			c := in.NRGBA64At(x, y)
			return color.NRGBA{R: uint8(c.R >> 8), G: uint8(c.G >> 8), B: uint8(c.B >> 8), A: uint8(c.A >> 8)}
		}
	case *image.Paletted:
		var palette [256]color.NRGBA
		for i, c := range in.Palette[:min(len(in.Palette), len(palette))] {
			palette[i] = color.NRGBAModel.Convert(c).(color.NRGBA)
		}
		return func(x, y int) color.NRGBA { return palette[in.ColorIndexAt(x, y)] }
	}
	// The other types are opaque, or multiplied by their alpha.
	plain, ok := pixels.(*image.RGBA)
	if !ok {
		plain = image.NewRGBA(pixels.Bounds())
		draw.Draw(plain, plain.Rect, pixels, plain.Rect.Min, draw.Src)
	}
	return func(x, y int) color.NRGBA {
		c := plain.RGBAAt(x, y)
		divided := func(value uint8) uint8 { return uint8(min(0xff, int(value)*0xff/max(1, int(c.A)))) }
		return color.NRGBA{R: divided(c.R), G: divided(c.G), B: divided(c.B), A: c.A}
	}
}

// chroma returns Cb and Cr at a point. If a file has them at half the resolution, libjpeg and libwebp weigh the nearest
// sample and the next one by 3 to 1. Package image takes only the nearest, which shows at the edges of colours.
func chroma(in *image.YCbCr, x, y int) (cb, cr uint8) {
	ratio := in.SubsampleRatio
	nextX, nextY := x, y
	if ratio == image.YCbCrSubsampleRatio420 || ratio == image.YCbCrSubsampleRatio422 {
		nextX = neighbour(x, in.Rect.Max.X)
	}
	if ratio == image.YCbCrSubsampleRatio420 || ratio == image.YCbCrSubsampleRatio440 {
		nextY = neighbour(y, in.Rect.Max.Y)
	}
	own, beside := in.COffset(x, y), in.COffset(nextX, y)
	below := in.COffset(x, nextY)
	diagonal := below + beside - own
	weighed := func(plane []uint8) uint8 {
		return uint8((9*int(plane[own]) + 3*int(plane[beside]) + 3*int(plane[below]) + int(plane[diagonal]) + 8) / 16)
	}
	return weighed(in.Cb), weighed(in.Cr)
}

// neighbour returns the position beside at that belongs to another pair of pixels. At an edge it returns at.
func neighbour(at, size int) int {
	if at%2 == 0 {
		return max(at-1, 0)
	}
	return min(at+1, size-1)
}

// limitedToRGB converts the colours of a lossy WebP, in which black is 16 and white is 235. The numbers are the
// coefficients of BT.601 as libwebp rounds them in src/dsp/yuv.h.
func limitedToRGB(y, cb, cr uint8) (r, g, b uint8) {
	times := func(value uint8, factor int) int { return int(value) * factor >> 8 }
	clipped := func(value int) uint8 { return uint8(min(max(value>>6, 0), 0xff)) }
	luma := times(y, 19077)
	r = clipped(luma + times(cr, 26149) - 14234)
	g = clipped(luma - times(cb, 6419) - times(cr, 13320) + 8708)
	b = clipped(luma + times(cb, 33050) - 17685)
	return r, g, b
}
