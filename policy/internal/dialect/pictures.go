package dialect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"focus/internal/turn/picture"
	"focus/policy"
	"focus/rollout"
)

// TakesPictures reports whether the dialect's route takes images beside token ids. The other routes would ignore them.
func (d *Dialect) TakesPictures() bool { return d.pictures != nil }

// appendUnexpanded appends the ids of a prompt, with each image as the chat template's placeholder tokens. The server
// expands the placeholder itself, and would expand ids that are already expanded a second time.
func appendUnexpanded(b []byte, o *Request) []byte {
	ids := o.Prompt.Slice()
	done := 0
	for _, span := range o.Prompt.Pictures(0) {
		b = appendIDs(appendIDs(b, ids[done:span.Start]), o.Mark)
		done = span.End
	}
	return appendIDs(b, ids[done:])
}

// withPictures adds all pictures of the prompt to the body of a request.
func (d *Dialect) withPictures(body []byte, o *Request) ([]byte, error) {
	if !d.TakesPictures() {
		return body, fmt.Errorf("%w: the route %s would ignore them", policy.ErrNoPictures, d.path)
	}
	body, err := d.pictures(body[:len(body)-1], o)
	return append(body, '}'), err
}

// vllmPictures appends the images of a prompt to a request for vLLM. It always sends their bytes, because vLLM can have
// dropped an image from its cache. vLLM caches an encoded image under its uuid, so the uuid must change with the
// weights.
func vllmPictures(b []byte, o *Request) (_ []byte, err error) {
	b = append(b, `,"content_parts":[`...)
	for _, span := range o.Prompt.Pictures(0) {
		b = appendJSON(append(b, `{"type":"image_url","uuid":`...), span.SHA256+"-"+o.PictureSalt)
		b, err = picture.AppendURL(append(b, `,"url":"`...), span.Picture)
		if err != nil {
			return b, err
		}
		b = append(b, `"},`...)
	}
	return closeList(b), nil
}

func sglangPictures(b []byte, o *Request) (_ []byte, err error) {
	b = append(b, `,"image_data":[`...)
	for _, span := range o.Prompt.Pictures(0) {
		b, err = picture.AppendURL(append(b, '"'), span.Picture)
		if err != nil {
			return b, err
		}
		b = append(b, `",`...)
	}
	return closeList(b), nil
}

// sglangDropPictures empties all caches of SGLang, which works only on an idle server. It waits two seconds for aborted
// requests to end.
func sglangDropPictures(ctx context.Context, c *Conn) error {
	return c.Call(ctx, "/flush_cache?timeout=2", struct{}{}, nil)
}

// checkExpansion checks the reply to a request with Expand, and returns the prompt in which the server has expanded the
// image placeholders.
func checkExpansion(r *reply, _ *Request) (Piece, error) {
	switch {
	case r.finish == string(rollout.FinishAbort) && len(r.logprobs) == 0:
		return Piece{Finish: rollout.FinishAbort, Matched: -1}, nil
	case !r.hasPrompt:
		return Piece{}, ErrNoEcho
	case len(r.prompt) != r.promptTokens:
		return Piece{}, fmt.Errorf("the reply has %d prompt ids, but usage says %d", len(r.prompt), r.promptTokens)
	}
	return Piece{Prompt: slices.Clone(r.prompt), Finish: rollout.FinishLength, Matched: -1, Cached: -1}, nil
}

var errNoScores = errors.New("the reply has no logprobs for the prompt")

// checkScoreWithPictures checks the reply to a request with Score whose prompt has images. The tokens of an image get
// the logprob 0: the model does not predict them, and SGLang reports them as id 0.
func checkScoreWithPictures(r *reply, o *Request) (Piece, error) {
	if !r.hasLogprobs || r.finish == string(rollout.FinishAbort) {
		return Piece{}, errNoScores
	}
	if err := r.checkEcho(o); err != nil {
		return Piece{}, err
	}
	for _, span := range o.Prompt.Pictures(r.scoredFrom) {
		end := min(span.End-r.scoredFrom, len(r.names), len(r.logprobs))
		for i := max(0, span.Start-r.scoredFrom); i < end; i++ {
			r.names[i] = r.prompt[r.scoredFrom+i]
			r.logprobs[i] = 0
		}
	}
	return checkScore(r, o)
}

// promptLogprobs has the logprobs of a prompt in a reply of vLLM's generate route. Each position but the first has an
// entry for the prompt's own id, and for the most likely ids if they were asked for.
type promptLogprobs []map[rollout.TokenID]struct{ Logprob float32 }

// completeGenerate reads the logprobs of the prompt, if the request asked for them.
func completeGenerate(_ context.Context, c *Conn, r *reply, o *Request) error {
	if !o.Score {
		return nil
	}
	return c.BadReply(r.readPromptLogprobs())
}

func (r *reply) readPromptLogprobs() error {
	if r.scores == nil || !r.hasPrompt {
		return errNoScores
	}
	var all promptLogprobs
	if err := json.Unmarshal(r.scores, &all); err != nil {
		return fmt.Errorf("read prompt_logprobs: %w", err)
	}
	if len(all) != len(r.prompt) {
		return fmt.Errorf("the reply has %d prompt ids, but %d prompt_logprobs", len(r.prompt), len(all))
	}
	r.names = append(r.names[:0], r.prompt...)
	r.logprobs = r.logprobs[:0]
	for i, at := range all {
		entry, found := at[r.prompt[i]]
		if !found {
			entry.Logprob = unknownLogprob
		}
		r.logprobs = append(r.logprobs, entry.Logprob)
	}
	r.hasNames = true
	r.hasLogprobs = true
	return nil
}

func generateScoredTop(body []byte) (all []alternatives, _ error) {
	var got struct {
		Prompt promptLogprobs `json:"prompt_logprobs"`
	}
	if err := json.Unmarshal(body, &got); err != nil {
		return nil, err
	}
	for _, entries := range got.Prompt {
		at := alternatives{}
		for id, entry := range entries {
			at[id] = entry.Logprob
		}
		all = append(all, at)
	}
	return all, nil
}
