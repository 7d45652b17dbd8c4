package toolpicture

import (
	"fmt"
	"regexp"

	"github.com/tidwall/gjson"

	"focus/internal/picture"
	"focus/rollout"
)

var fileName = regexp.MustCompile(`(?i)\.(png|jpe?g|gif|webp|bmp|tiff?|svg|avif|heic)\b`)

// FileChosen reports whether the arguments of a call name a picture file, which can be any broken one.
func FileChosen(arguments []byte) bool { return fileName.Match(arguments) }

// SizeChosen reports whether the arguments of a call can make a picture empty or too large, as the box of a crop can.
func SizeChosen(arguments []byte) bool { return len(gjson.ParseBytes(arguments).Map()) > 0 }

// CheckSides refuses a sliver, such as a crop that is one pixel high. Call it if the model has chosen the size or
// the file: a server would refuse the prompt, and the model would lose its reward by an action of its own.
func CheckSides(p rollout.Picture) error {
	if picture.IsSliver(p) {
		return fmt.Errorf("it has %d×%d pixels, and one side may be at most %d times as long as the other", p.Width, p.Height, picture.MaxRatio)
	}
	return nil
}

// ErrorNote returns what the model reads in place of the picture.
func ErrorNote(err error) string { return "[error: the picture cannot be shown: " + err.Error() + "]" }
