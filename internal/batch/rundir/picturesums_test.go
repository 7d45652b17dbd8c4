package rundir

import (
	"bytes"
	"crypto/sha256"
	"image"
	"image/color"
	"image/png"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/turn/picture"
	"focus/rollout"
)

// withDot returns a task's messages with an image of one pixel. focus rewrites it unless it is opaque.
func withDot(t *testing.T, dot color.NRGBA) []rollout.Message {
	pixels := image.NewNRGBA(image.Rect(0, 0, 1, 1))
	pixels.SetNRGBA(0, 0, dot)
	var file bytes.Buffer
	require.NoError(t, png.Encode(&file, pixels))
	p, err := picture.New(file.Bytes())
	require.NoError(t, err)
	return []rollout.Message{rollout.User("Which colour?").WithPicture(p)}
}

func TestATaskMustKeepItsImages(t *testing.T) {
	red := withDot(t, color.NRGBA{R: 255, A: 255})
	blue := withDot(t, color.NRGBA{B: 255, A: 255})
	paleRed := withDot(t, color.NRGBA{R: 255, A: 100})
	paleBlue := withDot(t, color.NRGBA{B: 255, A: 100})
	for _, c := range []struct {
		name string
		// hashIn070 is the image's hash in a run of 0.7.0, if the run is that old.
		hashIn070 string
		earlier   []rollout.Message
		now       []rollout.Message
		isSame    bool
	}{
		{"the same", "", red, red, true},
		{"another", "", red, blue, false},
		{"the same rewritten one", "", paleRed, paleRed, true},
		{"another rewritten one", "", paleRed, paleBlue, false},
		{"a rewritten one in place of a kept one", "", red, paleRed, false},
		{"the same as in 0.7.0", red[0].Pictures[0].SHA256, nil, red, true},
		{"another than in 0.7.0", red[0].Pictures[0].SHA256, nil, blue, false},
		{"one that 0.7.0 rewrote to other bytes", "other bytes", nil, paleRed, true},
		{"a change after that", "other bytes", paleRed, paleBlue, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			const task = 2
			dir := t.TempDir()
			if c.hashIn070 != "" {
				sum := sha256.Sum256([]byte(c.hashIn070))
				sums := append(make([]byte, 8*task), sum[:8]...)
				require.NoError(t, os.WriteFile(filepath.Join(dir, "picture_sums.bin"), sums, 0o600))
			}
			if c.earlier != nil {
				isSame, err := SamePictures(dir, task, c.earlier)
				require.NoError(t, err)
				require.True(t, isSame)
			}
			isSame, err := SamePictures(dir, task, c.now)
			require.NoError(t, err)
			require.Equal(t, c.isSame, isSame)

			isSame, err = SamePictures(dir, task-1, c.now)
			require.NoError(t, err)
			require.True(t, isSame, "another task has its own sum")
		})
	}
}
