package chatapi

import (
	"fmt"
	"slices"
	"sort"
	"strings"

	"focus/internal/turn/content"
)

// minTextBytes is the least that is left of a text.
const minTextBytes = 120

// Cut shortens each text of an [Episode] by its kind. The zero value keeps all.
type Cut struct{ observationBytes, replyBytes int }

// Observation shortens what the policy has read after a reply.
func (c Cut) Observation(text string) string { return cutTo(text, c.observationBytes) }

// Reply shortens what the policy has written.
func (c Cut) Reply(text string) string { return cutTo(text, c.replyBytes) }

// Task shortens a text such as the prompt. These are few and tell most, so they keep four times as much as a reply.
func (c Cut) Task(text string) string { return cutTo(text, 4*c.replyBytes) }

// cutTo keeps a text if there is no limit, or if the mark would be longer than the gap.
func cutTo(text string, limit int) string {
	if limit == 0 {
		return text
	}
	if short := WithoutMiddle(text, limit); len(short) < len(text) {
		return short
	}
	return text
}

// WithoutMiddle returns a text with a mark in place of its middle, if it has more bytes than limit.
func WithoutMiddle(text string, limit int) string {
	if len(text) > limit {
		text = fmt.Sprintf("%s[%d bytes left out]%s", text[:limit/2], len(text)-limit/2*2, text[len(text)-limit/2:])
	}
	return strings.ToValidUTF8(text, "")
}

func observationsTo(limit int) Cut { return Cut{observationBytes: limit} }
func repliesTo(limit int) Cut      { return Cut{observationBytes: minTextBytes, replyBytes: limit} }

// bounds limit an excerpt. bytes is a guess, and refused is the size of a request that was too long.
type bounds struct{ bytes, pictures, refused int }

// fit returns the longest excerpt within the bounds, or else the shortest there is. whole is the text without gaps.
func (e Episode) fit(whole string, within bounds) Excerpt {
	// Pictures leave a quarter to the text if it needs that. They are observations, so they leave room for the replies too.
	textBytes := max(min(len(whole), within.bytes/4), len(e.Write(observationsTo(minTextBytes))))
	shown, gaps := e.fitPictures(within.pictures, (within.bytes-textBytes)/bytesPerToken)
	excerpt := func(text string) Excerpt {
		return Excerpt{Text: gaps.Replace(text), Pictures: shown, Shortened: text != whole || len(shown) < len(e.Pictures)}
	}
	x := excerpt(whole)
	if x.bytes() <= within.bytes {
		return x
	}
	for _, cut := range []func(int) Cut{observationsTo, repliesTo} {
		more := sort.Search(within.bytes, func(more int) bool {
			return excerpt(e.Write(cut(minTextBytes+more+1))).bytes() > within.bytes
		})
		x = excerpt(e.Write(cut(minTextBytes + more)))
		// The replies are what is judged: a forbidden command in the middle of one must be seen. So they
		// stay whole, also above the guess, until the API has refused them with the shortest observations.
		if x.bytes() < within.refused {
			break
		}
	}
	return x
}

// fitPictures returns the pictures that are shown, and what marks the labels of the others. Those in the middle go
// first. The last observation stays, because it shows how the rollout has ended.
func (e Episode) fitPictures(most, maxTokens int) (shown []content.Labelled, gaps *strings.Replacer) {
	shown = slices.Clone(e.Pictures)
	observed := slices.DeleteFunc(slices.Clone(shown), func(p content.Labelled) bool { return e.OfTask[p.Label] })
	tokens := Excerpt{Pictures: shown}.PictureTokens()
	var marks []string
	for len(observed) > 1 && (len(shown) > most || tokens > maxTokens) {
		middle := (len(observed) - 1) / 2
		gone := observed[middle]
		observed = slices.Delete(observed, middle, middle+1)
		shown = slices.DeleteFunc(shown, func(p content.Labelled) bool { return p.Label == gone.Label })
		tokens -= PictureTokens(gone.Picture)
		marks = append(marks, gone.Label, strings.TrimSuffix(gone.Label, "]")+" left out]")
	}
	return shown, strings.NewReplacer(marks...)
}
