// Package picturetest makes pictures for tests.
package picturetest

import (
	"bytes"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/turn/picture"
	"focus/rollout"
)

// PNG returns a file of one colour. Each seed below 2^24 gives another colour.
func PNG(t testing.TB, width, height, seed int) []byte {
	t.Helper()
	pixels := image.NewRGBA(image.Rect(0, 0, width, height))
	colour := color.RGBA{R: uint8(seed), G: uint8(seed >> 8), B: uint8(seed >> 16), A: 255}
	draw.Draw(pixels, pixels.Rect, image.NewUniform(colour), image.Point{}, draw.Src)
	var file bytes.Buffer
	require.NoError(t, png.Encode(&file, pixels))
	return file.Bytes()
}

// New returns the picture of [PNG].
func New(t testing.TB, width, height, seed int) rollout.Picture {
	t.Helper()
	p, err := picture.New(PNG(t, width, height, seed))
	require.NoError(t, err)
	return p
}
