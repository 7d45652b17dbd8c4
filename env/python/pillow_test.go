package python

import (
	"bytes"
	"image"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/rollout"
)

const pillow = `
import io
from PIL import Image

def palette(**info):
    image = Image.new("P", (2, 1), 1)
    image.putpalette([0, 0, 0, 10, 20, 30])
    image.info.update(info)
    return image

def saved(kind, cut=None, **options):
    image = Image.new("RGB", (2, 1), (10, 20, 30))
    image.putpixel((1, 0), (200, 0, 0))
    file = io.BytesIO()
    image.save(file, kind, **options)
    return Image.open(io.BytesIO(file.getvalue()[:cut]))

def turned():
    exif = Image.Exif()
    exif[0x0112] = 8
    return saved("PNG", exif=exif)

def closed():
    image = saved("PNG")
    image.close()
    return image
`

func TestRealPillowImagesKeepTheirPixels(t *testing.T) {
	w := open(t, hostWithPackages(t), EnvConfig{Path: file(t, "env.py", pillow+evalTools)})
	assert.Equal(t, env.ByFork, w.Abilities().Branching())
	// Each value is the width, and then the colour of the first pixel.
	for expression, want := range map[string][4]uint32{
		`Image.new("RGB", (2, 1), (10, 20, 30))`:     {2, 10, 20, 30},
		`Image.new("RGBA", (2, 1), (0, 0, 255, 51))`: {2, 204, 204, 255},
		`Image.new("LA", (2, 1), (0, 0))`:            {2, 255, 255, 255},
		`Image.new("L", (2, 1), 77)`:                 {2, 77, 77, 77},
		`Image.new("1", (2, 1), 1)`:                  {2, 255, 255, 255},
		`Image.new("I;16", (2, 1), 0x4040)`:          {2, 64, 64, 64},
		`Image.new("I;16B", (2, 1), 0x4040)`:         {2, 64, 64, 64},
		`Image.new("I;16L", (2, 1), 0x4040)`:         {2, 64, 64, 64},
		`Image.new("I", (2, 1), 0x4040)`:             {2, 64, 64, 64},
		`Image.new("I", (2, 1), 77)`:                 {2, 77, 77, 77},
		`Image.new("F", (2, 1), 77.0)`:               {2, 77, 77, 77},
		`Image.new("CMYK", (2, 1), (255, 0, 0, 0))`:  {2, 0, 255, 255},
		`Image.new("HSV", (2, 1), (0, 255, 255))`:    {2, 255, 0, 0},
		`palette()`:               {2, 10, 20, 30},
		`palette(transparency=1)`: {2, 255, 255, 255},
		`saved("TIFF")`:           {2, 10, 20, 30},
		`turned()`:                {1, 200, 0, 0},
		`[{"type": "image", "image": saved("PNG")}]`: {2, 10, 20, 30},
	} {
		tr, err := firstStep(t, w, look(expression))
		require.NoError(t, err, expression)
		require.Len(t, tr.Observations[0].Pictures, 1, "%s: %s", expression, tr.Observations[0].Content)
		assert.Equal(t, want, widthAndColour(t, tr.Observations[0].Pictures[0].Picture), expression)
	}
	for expression, ofModel := range map[string]bool{
		`saved("PNG").crop((0, 0, 0, 0))`: true, `saved("PNG", 45) # a.png`: true, `saved("PNG", 45)`: false, `closed() # a.png`: false,
	} {
		_, err := firstStep(t, w, look(expression))
		assert.Equal(t, ofModel, err == nil, "%s: %v", expression, err)
	}
}

func widthAndColour(t *testing.T, p rollout.Picture) [4]uint32 {
	data, err := p.Bytes()
	require.NoError(t, err)
	pixels, _, err := image.Decode(bytes.NewReader(data))
	require.NoError(t, err)
	r, g, b, _ := pixels.At(0, 0).RGBA()
	return [4]uint32{uint32(p.Width), r >> 8, g >> 8, b >> 8}
}
