package chatapi

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	"focus/internal/fault/blame"
	"focus/internal/text/lazyregexp"
	"focus/internal/turn/content"
)

// Episode is what a judge reads about a rollout. It can be longer than the judge's context.
type Episode struct {
	// Write returns the text, with a label in the place of each picture.
	Write    func(Cut) string
	Pictures []content.Labelled
	// OfTask has the labels of the pictures that belong to the task. They are never left out.
	OfTask map[string]bool
	// MaxBytes is an estimate of what fits; see [PromptBytes]. 0 means that there is none.
	MaxBytes int
	// WholeFirst sends the whole episode first, whatever the estimate says.
	WholeFirst bool
}

// Excerpt is the part of an [Episode] that one request has.
type Excerpt struct {
	Text     string
	Pictures []content.Labelled
	// Shortened says that something is left out. Text has a mark at each gap.
	Shortened bool
}

// ShortenedKey is true in the Extra of a score that a judge has given to a shortened episode.
const ShortenedKey = "episode_shortened"

// ErrTooLong says that the API has refused even the shortest excerpt.
var ErrTooLong = errors.New("the episode does not fit the context of the judge, even with short texts")

const (
	// bytesPerToken is a low guess. If it is too high, the API says so, and gets less.
	bytesPerToken = 3
	// maxPictures is the most pictures of an excerpt. Anthropic's API takes no more.
	maxPictures = 100
)

// PromptBytes estimates how much text fits a window beside a reply. The text gets at least half of the window,
// also if the reply may have more than the rest.
func PromptBytes(window, replyTokens int) int {
	return bytesPerToken * max(window-replyTokens, window/2)
}

// Ask calls send with ever shorter excerpts, until the API takes one. It reports whether that one is shortened.
// Only the API can count its tokens, so no estimate leads to [ErrTooLong].
func (e Episode) Ask(send func(Excerpt) (Reply, error)) (reply Reply, shortened bool, err error) {
	within := bounds{bytes: cmp.Or(e.MaxBytes, math.MaxInt), pictures: maxPictures, refused: math.MaxInt}
	whole := e.Write(Cut{})
	x := Excerpt{Text: whole, Pictures: e.Pictures}
	if !e.WholeFirst {
		x = e.fit(whole, within)
	}
	for {
		reply, err = send(x)
		sent := x
		switch {
		case exceedsWindow(reply, err):
			within.refused = sent.bytes()
			within.bytes = min(within.bytes, within.refused/4*3)
			x = e.fit(whole, within)
			if x.bytes() >= within.refused {
				return Reply{}, true, nothingFits(err)
			}
		case exceedsPictures(err):
			within.pictures = min(within.pictures, len(sent.Pictures)*3/4)
			x = e.fit(whole, within)
			if len(x.Pictures) >= len(sent.Pictures) {
				return Reply{}, true, nothingFits(err)
			}
		default:
			return reply, sent.Shortened, err
		}
	}
}

// nothingFits returns [ErrTooLong] with the last refusal, which is nil if the reply has filled the window.
func nothingFits(refusal error) error {
	if refusal == nil {
		return ErrTooLong
	}
	return fmt.Errorf("%w (%w)", ErrTooLong, refusal)
}

// Overflows reports whether the API says that a request is too large, so that [Episode.Ask] sends less.
func Overflows(reply Reply, err error) bool { return exceedsWindow(reply, err) || exceedsPictures(err) }

func exceedsWindow(reply Reply, err error) bool {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Full
	}
	return err == nil && reply.Full
}

// manyPictures does not match vLLM's "At most 0 image(s)", which means that the model reads only text.
var manyPictures = lazyregexp.New(`(?i)at most [1-9]\d* image|too (many images|much media)|maximum (number )?of (\d+ )?images|image count \d+ exceeds`)

func exceedsPictures(err error) bool {
	return err != nil && blame.Of(err) == blame.Refused && manyPictures.MatchString(err.Error())
}

// PictureTokens estimates the tokens of all pictures of the excerpt.
func (x Excerpt) PictureTokens() (tokens int) {
	for _, p := range x.Pictures {
		tokens += PictureTokens(p.Picture)
	}
	return tokens
}

// bytes counts a picture like a text with as many tokens.
func (x Excerpt) bytes() int { return len(x.Text) + bytesPerToken*x.PictureTokens() }
