package dialect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"focus/internal/fault/blame"
	"focus/policy"
)

// Wanted says which dialect and model [Identify] should look for on a server. Each field may be empty.
type Wanted struct {
	Dialect *Dialect
	// Model is a model that the server must have. If it is empty, the model Usual is taken if the server has it, or
	// else the server's only model.
	Model, Usual string
}

// Identity is what a server says about itself and one of its models.
type Identity struct {
	Dialect *Dialect
	// Version is the release of the server's program.
	Version string
	// Router says that the server only passes requests on to other servers.
	Router bool
	// Model is the name of the served model, and Root is the folder or name that it was loaded from. If the model is a
	// LoRA adapter, Adapter is its name in requests.
	Model, Root, Adapter string
	// ModelPath is the folder or the name from which SGLang has loaded its weights.
	ModelPath string
	// FirstWeights is the name that the server gives to its weights when it starts, if it tells that.
	FirstWeights string
	// Window is the model's context length, or 0 if the server does not report it.
	Window int
	// Ranks is the number of data-parallel ranks that a request can name. 0 means one rank.
	Ranks int
	// Cache is how many tokens fit into the prefix cache of each rank. It is 0 if the server does not tell that,
	// has no such cache, or is a router. With --kv-offloading-size or a hierarchical cache, it is 0 too.
	Cache int
	// Offloads says that the server was started to keep blocks of its KV cache outside the GPU too.
	Offloads bool
	// ExternalCache says that the server offloads its KV cache to another program, which may not drop the blocks when
	// the weights change.
	ExternalCache bool
	// NoPrefixCache says that the server was started without a prefix cache.
	NoPrefixCache bool
	// NoTokenizer says that the server was started without a tokenizer, so it cannot look for a stop string.
	NoTokenizer bool
	// Sources are folders or Hugging Face names that may have the model's tokenizer, the most likely first.
	Sources []string
}

// Embedded is the entry of [Identity].Sources for a `focus serve` that runs the embedded model.
const Embedded = "<embedded>"

// model is an entry of /v1/models.
type model struct {
	ID, Root, Parent string
	Owner            string `json:"owned_by"`
	Window           int    `json:"max_model_len"`
	Tokenizer        string // only `focus serve` sends this field
	number           string // the id of a LoRA adapter in llama-server
}

func (m model) isBase() bool { return m.Parent == "" || m.Parent == m.ID }

func models(ctx context.Context, c *Conn) ([]model, error) {
	var list struct{ Data []model }
	err := c.Call(ctx, "/v1/models", nil, &list)
	status := http.StatusOK
	if e, ok := errors.AsType[*policy.Error](err); ok {
		status = e.Status
		if blame.Of(e) != blame.Refused && status != http.StatusOK {
			return nil, err
		}
	}
	if len(list.Data) == 0 {
		return nil, fmt.Errorf("answers /v1/models with status %d and no list of models, so it is not a vLLM server, nor SGLang or llama-server; correct url", status)
	}
	return list.Data, nil
}

// Identify finds the dialect of a server and selects a model.
func Identify(ctx context.Context, c *Conn, want Wanted) (Identity, error) {
	list, err := models(ctx, c)
	if err != nil {
		return Identity{}, err
	}
	var router struct{ Workers []struct{} }
	id := Identity{Router: c.Call(ctx, "/workers", nil, &router) == nil && router.Workers != nil}
	base := list[0]
	switch {
	case base.Owner == "llamacpp":
		id.Dialect = Llama()
		list = append(list, llamaAdapters(ctx, c, base.ID)...)
	case base.Owner == tinkerOwner:
		id.Dialect = tinker()
	case base.Owner == "sglang":
		id.Dialect = SGLang()
	case id.Router && base.Owner == "local":
		id.Dialect = SGLang()
		if want.Model != "" { // this router lists no adapters; its workers refuse an unknown one
			list = append(list, model{ID: want.Model, Parent: base.ID})
		}
	}
	id.Dialect = cmp.Or(want.Dialect, id.Dialect, VLLM())
	if id.Router && id.Dialect.Name == "sglang" {
		id.Dialect = sglangRouter()
	}
	m, err := want.among(list)
	if err != nil {
		return id, err
	}
	if m.isBase() {
		base = m
	} else {
		id.Adapter = cmp.Or(m.number, m.ID)
	}
	if id.Dialect.Name == "llama" && id.Adapter == "" && list[len(list)-1].number != "" {
		id.Dialect = llamaWithoutAdapters()
	}
	id.Model = m.ID
	id.Root = m.Root
	id.Window = cmp.Or(m.Window, base.Window)
	id.Sources = []string{base.Tokenizer, base.Root, base.ID}
	id.Dialect.describe(ctx, c, &id)
	if id.Router {
		// A router reports the cache size and the ranks of just one of its workers, so ignore them.
		id.Cache = 0
		id.Ranks = 1
	}
	return id, nil
}

func (w Wanted) among(list []model) (model, error) {
	var names []string
	for _, m := range list {
		if m.ID == cmp.Or(w.Model, w.Usual) {
			return m, nil
		}
		names = append(names, oneLine(m.ID))
	}
	switch {
	case w.Model != "":
		return model{}, fmt.Errorf("does not have model %q; it has: %s", w.Model, strings.Join(names, ", "))
	case len(list) > 1:
		return model{}, fmt.Errorf("has several models; set model to one of: %s", strings.Join(names, ", "))
	}
	return list[0], nil
}

// Root returns the folder from which a server has loaded a model.
func Root(ctx context.Context, c *Conn, name string) (string, error) {
	list, err := models(ctx, c)
	if err != nil {
		return "", err
	}
	m, err := Wanted{Model: name}.among(list)
	return m.Root, err
}

// Ping returns an error if the server does not answer.
func Ping(ctx context.Context, c *Conn) error {
	_, err := models(ctx, c)
	return err
}

// CheckAdapter returns an error unless the server lists a LoRA adapter of this name.
func CheckAdapter(ctx context.Context, c *Conn, name string) error {
	list, err := models(ctx, c)
	if err != nil {
		return err
	}
	m, err := Wanted{Model: name}.among(list)
	if err == nil && m.isBase() {
		return fmt.Errorf("%q is its base model, and not an adapter", name)
	}
	return err
}

// Check returns an error if the server does not answer or no longer has the model. It does not ask the route /health,
// for which SGLang generates a token.
func (id Identity) Check(ctx context.Context, c *Conn) error {
	list, err := models(ctx, c)
	if unlisted := id.Adapter != "" && id.Adapter != id.Model; err != nil || id.Dialect.Renames || unlisted {
		return err
	}
	_, err = Wanted{Model: id.Model}.among(list)
	return err
}
