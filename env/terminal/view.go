package terminal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"focus/env"
	"focus/env/internal/toolpicture"
	"focus/internal/sandbox"
	"focus/internal/turn/picture"
	"focus/rollout"
)

var viewSchema = rollout.ToolSchema{
	Name:        "view",
	Description: "Look at a picture file: PNG, JPEG, GIF, WebP, BMP or TIFF.",
	Parameters:  json.RawMessage(`{"type":"object","properties":{"path":{"type":"string","minLength":1}},"required":["path"],"additionalProperties":false}`),
}

type viewCall struct{ Path string }

// maxViewed is the largest file that the tool view reads. In base64 it still fits in the output of a command.
const maxViewed = 20 << 20

// view shows a picture file. The model has chosen the file, so whatever is wrong with it is an observation.
func (w *workspace) view(ctx context.Context, c viewCall) (answer, error) {
	if !possiblePath(c.Path) {
		return refusal("no file can have this path"), nil
	}
	file, err := w.absolute(ctx, c.Path)
	if err != nil {
		return answer{}, err
	}
	// Read with the rights of the task's user, and only a regular file: a pipe or a device would never end.
	script, most := `[ -f "$1" ] && cat "$1"`, maxViewed
	if w.env.rented() {
		// A rented sandbox returns only text, so the file comes in base64.
		script, most = `[ -f "$1" ] && base64 <"$1"`, picture.MaxBytes
	}
	r, err := w.box.Run(ctx, sandbox.Cmd{Args: []string{"bash", "-c", script, "view", file}, Dir: "/", Output: most, Quiet: true})
	switch {
	case err != nil:
		return answer{}, err
	case r.Omitted > 0:
		return refusal("%s has more than %d bytes: make it smaller", c.Path, maxViewed), nil
	case r.Code != 0 || r.Limit != "":
		return refusal("%s is no file that you can read", c.Path), nil
	}
	data := r.Output
	if w.env.rented() {
		data, err = picture.DecodeBase64(string(data))
		if err != nil {
			return answer{}, fmt.Errorf("read %s from the sandbox: %w", c.Path, err)
		}
	}
	p, err := picture.New(data)
	if err == nil {
		err = toolpicture.CheckSides(p)
	}
	if err != nil {
		a := refusal("%s: %v", c.Path, err)
		a.Cause = env.CauseBadPicture
		return a, nil
	}
	// Store the image now, because the log may name an image only when the run has its file.
	return answer{Picture: &p}, w.log.StorePictures(rollout.Message{}.WithPicture(p))
}

// usePictures refuses the tool view for a model that could not see what it shows.
func (e *Env) usePictures(ctx context.Context, check func(context.Context) error) error {
	if !e.config.View {
		return nil
	}
	if e.fenced {
		return errors.New("view: is a tool, and no parser reads the tool calls of this model: remove the key, or set fenced: false")
	}
	if err := check(ctx); err != nil {
		return fmt.Errorf("view: %w. Remove the key, or see `focus help images`", err)
	}
	return nil
}
