package dialect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"focus/policy"
	"focus/policy/internal/pool"
	"focus/rollout"
)

// Dialect is one HTTP route for sampling, such as SGLang's /generate, together with the other abilities of servers that
// have the route. A function field is nil if such servers lack that ability.
type Dialect struct {
	// Name is the value of the job's key `dialect`, and Engine is the name of the server's program, such as vLLM.
	Name, Engine string
	// Mode says whether the logprobs are raw or processed, if that is the same for all servers of the dialect.
	Mode rollout.LogprobMode
	// AbortPaths are the routes that may abort a request, and AbortBody returns the body to send there for a request's
	// id.
	AbortPaths []string
	AbortBody  func(id string) any
	// AbortListBody returns the body that aborts several requests at once. It is nil if the server has no such
	// request. A server with several ranks needs it if each rank has an API process of its own.
	AbortListBody func(ids []string) any
	// Accepts refuses sampling parameters that the server would change or refuse.
	Accepts func(rollout.SamplingParams) error
	// CheckSetup returns an error if the server was started with flags that make its replies wrong.
	CheckSetup func(context.Context, *Conn) error
	// Agrees reports whether the server's tokenizer agrees that these token ids are this text.
	Agrees func(ctx context.Context, c *Conn, model, text string, ids []rollout.TokenID) (bool, error)
	// Weights returns the server's name for its weights, or "" if they have none.
	Weights func(context.Context, *Conn) (string, error)
	// Relabel sets the version name that the server reports for its weights.
	Relabel func(ctx context.Context, c *Conn, name string) error
	// DropPictures empties the server's cache of encoded images. It is nil if a salt in the request can keep old
	// entries from being used.
	DropPictures func(context.Context, *Conn) error
	// Paused reports whether the server holds back new requests.
	Paused func(context.Context, *Conn) bool
	// Load returns how busy each data-parallel rank of the server is.
	Load func(context.Context, *Conn) ([]pool.Load, error)
	// MaxStops is the most stop strings that a request may have; 0 is no limit.
	MaxStops int
	// Scores says that the server can return the logprobs of a prompt, so a request may set Score.
	Scores bool
	// Continues says that a reply can be stopped after any token, and continued cheaply by a new request.
	Continues bool
	// Tempers says that the server's processed logprobs include the temperature, but not the effect of top-k, top-p or
	// min-p.
	Tempers bool
	// ProcessedAdvice tells the user how to make the server return the logprobs that it samples from.
	ProcessedAdvice string
	// AlwaysSeeded says that every request must have a seed. Such servers use the same sampler with and without one, so
	// leaving it out would gain nothing.
	AlwaysSeeded bool
	// Renames says that the name of the model can change with its weights.
	Renames bool
	// Hosted says that the server passes requests on to a service that samples from saved checkpoints. The label of the
	// weights is the name of a checkpoint, so it needs no other proof. Requests wait in the service's queue for any time.
	// The service takes stop ids or stop strings, but not both.
	Hosted bool

	path   string
	encode func([]byte, *Request) []byte
	// pictures appends the field with the prompt's images to the JSON of a request.
	pictures func([]byte, *Request) ([]byte, error)
	// field reads one top-level field of the JSON of a reply.
	field func(r *reply, s *scan, key []byte)
	// complete adds to a parsed reply what the server has left out, if necessary with further requests.
	complete func(context.Context, *Conn, *reply, *Request) error
	// top reads the most probable ids for the first sampled token, with their logprobs, from the body of a reply.
	top func(body []byte) (map[string]float64, error)
	// scoredTop reads the most probable ids at each position of the prompt, from the reply to a request with Score.
	scoredTop func(body []byte) ([]alternatives, error)
	// sampledTop reads the most probable ids at each position of a reply.
	sampledTop readTop
	// describe asks the server for the parts of its [Identity] that /v1/models does not give.
	describe func(context.Context, *Conn, *Identity)
	// arrays has a reader for each optional array, such as the routed experts, that servers of this dialect can return.
	arrays map[string]readArray
	// experts decodes the bytes of the routed experts.
	experts func(io.Reader, *Request) (rollout.Array, error)
	// helper is another dialect of the same server. It takes the requests with Score or Top, unless they have images.
	helper *Dialect
}

// All returns the dialects.
func All() []*Dialect { return []*Dialect{VLLM(), VLLMGenerate(), SGLang(), Llama()} }

// Named returns the dialect with a name, or nil.
func Named(name string) *Dialect {
	for _, d := range All() {
		if d.Name == name {
			return d
		}
	}
	return nil
}

// replies recycles the structs into which replies are parsed, because their buffers are large.
var replies = sync.Pool{New: func() any { return new(reply) }}

// Send sends a request once and checks the reply.
func (d *Dialect) Send(ctx context.Context, c *Conn, o *Request) (Piece, error) {
	read := check
	switch {
	case o.Expand:
		read = checkExpansion
	case o.Score && o.Prompt.HasPictures():
		read = checkScoreWithPictures
	case o.Score:
		d = cmp.Or(d.helper, d)
		read = checkScore
	}
	out, err := d.exchange(ctx, c, o)
	if err != nil {
		return Piece{}, err
	}
	defer out.release()
	r := replies.Get().(*reply)
	defer replies.Put(r)
	if err := r.parse(d, out.b); err != nil {
		return Piece{}, c.BadReply(err)
	}
	if d.complete != nil {
		if err := d.complete(ctx, c, r, o); err != nil {
			return Piece{}, err
		}
	}
	part, err := read(r, o)
	if err == nil && o.Score && o.Top > 0 {
		err = d.addTop(&part, out.b, o)
		if errors.Is(err, errFewIDs) {
			return Piece{}, &policy.Error{Kind: policy.KindRefused, Server: c.Name, Err: err}
		}
	}
	if err == nil && len(part.IDs) > 0 {
		r.experts = out.experts
		err = cmp.Or(d.readArrays(r, o, &part), d.addSampledTop(r, o, &part))
	}
	// The struct r is recycled, and must not keep these large values alive until its next use.
	r.experts = decodedExperts{}
	r.scores = nil
	r.tops = nil
	r.packedTop = packedTop{}
	r.sets = nil
	r.setLogprobs = nil
	return part, c.BadReply(err)
}

// Alternatives returns the logprobs of the o.Top most probable ids after the prompt. The keys are the ids in decimal.
func (d *Dialect) Alternatives(ctx context.Context, c *Conn, o *Request) (map[string]float64, error) {
	d = cmp.Or(d.helper, d)
	out, err := d.exchange(ctx, c, o)
	if err != nil {
		return nil, err
	}
	defer out.release()
	top, err := d.top(out.b)
	maps.DeleteFunc(top, func(_ string, lp float64) bool { return lp <= unknownLogprob })
	return top, c.BadReply(err)
}

// exchange encodes and sends a request. It returns the body of the reply, which the caller releases.
func (d *Dialect) exchange(ctx context.Context, c *Conn, o *Request) (*buffer, error) {
	body := newBuffer()
	body.b = d.encode(body.b, o)
	if o.Prompt.HasPictures() {
		var err error
		body.b, err = d.withPictures(body.b, o)
		if err != nil {
			body.release()
			return nil, &policy.Error{Kind: policy.KindRefused, Server: c.Name, Err: err}
		}
	}
	h := c.header()
	h["X-Request-Id"] = []string{headerText(o.ID)}
	if o.NamesRank {
		h[rankHeader] = []string{strconv.Itoa(o.Rank)}
	}
	if o.Session != "" {
		session := []string{headerText(o.Session)}
		h["X-Session-Id"], h["X-Smg-Routing-Key"] = session, session
	}
	out, err := c.do(ctx, d.path, body, h, d.filler(o))
	if e, ok := errors.AsType[*policy.Error](err); ok {
		switch {
		case errors.Is(e, policy.ErrContextFull):
			e.Detail = fmt.Sprintf("%d prompt ids and max_tokens %d: %s", o.Prompt.Len(), o.Max, e.Detail)
		case d.Hosted:
			markFinal(e)
		case e.Status == http.StatusNotFound:
			e.Detail += fmt.Sprintf("; is it a %s server, and is the model served under this name?", d.Engine)
		}
	}
	return out, err
}

// headerText replaces the characters that an HTTP header cannot have. A request's id can contain them, because users
// choose the ids of tasks.
func headerText(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '_'
		}
		return r
	}, s)
}
