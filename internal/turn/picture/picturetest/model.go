package picturetest

import (
	"io/fs"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/turn/picture/picturemodel"
	"focus/rollout"
)

// The ids of Qwen's tokens for pictures in the folder of [Model].
const (
	VisionStart = picturemodel.VisionStart
	VisionEnd   = picturemodel.VisionEnd
	ImagePad    = picturemodel.ImagePad
	VideoPad    = picturemodel.VideoPad
)

// Model returns a folder with the files of package picturemodel. base is tinylm.Bundled().
func Model(t testing.TB, base fs.FS) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, picturemodel.Write(dir, base))
	return dir
}

// Mark returns the ids that the template of [Model] writes for a picture.
func Mark() []rollout.TokenID { return []rollout.TokenID{VisionStart, ImagePad, VisionEnd} }

// Expand stands for a server: it returns the mark with one pad for each square of 32 pixels.
func Expand(width, height int) []rollout.TokenID {
	pads := slices.Repeat([]rollout.TokenID{ImagePad}, max(1, width/32*(height/32)))
	return slices.Concat([]rollout.TokenID{VisionStart}, pads, []rollout.TokenID{VisionEnd})
}
