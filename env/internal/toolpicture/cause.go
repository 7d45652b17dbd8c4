package toolpicture

import (
	"fmt"
	"regexp"

	"github.com/tidwall/gjson"

	"focus/internal/turn/picture"
	"focus/rollout"
)

var fileName = regexp.MustCompile(`(?i)\.(png|jpe?g|gif|webp|bmp|tiff?|svg|avif|heic)\b`)

// FileChosen reports whether the arguments of a tool call name an image file. The model has then chosen the file, and
// is to blame if it is broken.
func FileChosen(arguments []byte) bool { return fileName.Match(arguments) }

// SizeChosen reports whether the model may have chosen the size of a tool's image, as with the box of a crop. That is
// assumed for any call with arguments.
func SizeChosen(arguments []byte) bool { return len(gjson.ParseBytes(arguments).Map()) > 0 }

// CheckSides refuses a very narrow image, such as a crop that is one pixel high. Call it if the model has chosen the
// size or the file: a server would refuse the prompt, and the model would lose its reward by an action of its own.
func CheckSides(p rollout.Picture) error {
	if picture.IsSliver(p) {
		return fmt.Errorf("it has %d×%d pixels, and one side may be at most %d times as long as the other", p.Width, p.Height, picture.MaxRatio)
	}
	return nil
}

// ErrorNote returns the error text that the model reads in place of an image that cannot be shown.
func ErrorNote(err error) string { return "[error: the picture cannot be shown: " + err.Error() + "]" }
