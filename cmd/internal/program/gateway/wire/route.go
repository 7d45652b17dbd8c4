package wire

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"io"
	"net/http"
	"slices"
	"strings"
)

// API is a wire format.
type API string

const (
	// Chat is OpenAI's Chat Completions.
	Chat API = "chat"
	// Messages is Anthropic's Messages.
	Messages API = "messages"
	// Responses is OpenAI's Responses.
	Responses API = "responses"
	// Completions is OpenAI's API for prompts without a chat template.
	Completions API = "completions"
)

// Kind says what a request asks for.
type Kind int

const (
	// Unknown is any request that focus does not answer.
	Unknown Kind = iota
	// Generate asks for a reply of the model.
	Generate
	// CountTokens asks for the length of a prompt.
	CountTokens
	// Models asks for the list of models, or for one of them.
	Models
	// Upgrade asks for a WebSocket, as Codex does before it falls back to HTTP.
	Upgrade
	// Hello is a HEAD request, which only opens a connection. It has no key.
	Hello
	// Stored asks for an earlier response or its input, or deletes it. See [Store.Serve].
	Stored
)

// Route is what the method and path of a request mean.
type Route struct {
	API  API
	Kind Kind
	// Store has the earlier responses of the session. Without it, a request can name none of their items.
	Store *Store
	// IgnoredFields names the fields that are counted as ignored, although focus would otherwise refuse them.
	IgnoredFields []string
	// Pictures has the earlier pictures of the session. Without it, the model is shown only text.
	Pictures *Pictures
}

// postRoutes has the routes of POST requests by the end of their path.
var postRoutes = map[string]Route{
	"/chat/completions":       {API: Chat, Kind: Generate},
	"/messages":               {API: Messages, Kind: Generate},
	"/messages/count_tokens":  {API: Messages, Kind: CountTokens},
	"/responses":              {API: Responses, Kind: Generate},
	"/responses/input_tokens": {API: Responses, Kind: CountTokens},
}

// RouteOf returns the route of a request. It looks only at the end of the path, so a base URL may have any prefix, with
// or without /v1.
func RouteOf(r *http.Request) Route {
	path := strings.TrimSuffix(r.URL.Path, "/")
	// Both vendors have /v1/models, in different forms. Only the clients of Anthropic send this header.
	api := Chat
	if r.Header.Get("Anthropic-Version") != "" {
		api = Messages
	}
	switch {
	case r.Method == http.MethodPost:
		for end, route := range postRoutes {
			if strings.HasSuffix(path, end) {
				return route
			}
		}
		// The path of Chat Completions also ends with /completions, so this test comes after the table.
		if strings.HasSuffix(path, "/completions") {
			return Route{API: Completions, Kind: Generate}
		}
	case r.Header.Get("Upgrade") != "" && strings.HasSuffix(path, "/responses"):
		return Route{API: Responses, Kind: Upgrade}
	case r.Method == http.MethodHead:
		return Route{API: api, Kind: Hello}
	case namesStoredResponse(r):
		return Route{API: Responses, Kind: Stored}
	case r.Method == http.MethodGet && strings.Contains(path+"/", "/models/"):
		return Route{API: api, Kind: Models}
	}
	return Route{API: api, Kind: Unknown}
}

// Key returns the API key of a request.
func Key(h http.Header) string {
	if scheme, key, _ := strings.Cut(h.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") && key != "" {
		return strings.TrimSpace(key)
	}
	return cmp.Or(h.Get("X-Api-Key"), h.Get("Api-Key"))
}

// Model is what the list of models says about the policy.
type Model struct {
	Name string
	// Window is the most tokens of a prompt with its reply; 0 is unknown.
	Window int
	// Listed has the other models that the job names. They are listed after the policy, because some programs take the
	// first model.
	Listed []Model
}

// ServeWithoutPolicy answers a request that needs no policy, and reports whether it did.
func (rt Route) ServeWithoutPolicy(w http.ResponseWriter, r *http.Request, model Model) bool {
	switch rt.Kind {
	case Generate, CountTokens:
		return false
	case Hello:
		w.WriteHeader(http.StatusOK)
	case Upgrade:
		// Codex 0.177.3 falls back to HTTP at once. After 405 it tries seven times, and after 400 it gives up.
		w.WriteHeader(http.StatusUpgradeRequired)
	case Models:
		rt.API.writeModels(w, r, model)
	default:
		rt.API.WriteError(w, NoRoute(r.Method, r.URL.Path))
	}
	return true
}

// writeModels answers a request for the list of models or for one model. It follows openai/types/model.py, with
// max_model_len of vLLM, and anthropic/types/model_info.py. Programs read the context length there, to decide when they
// compact.
func (api API) writeModels(w http.ResponseWriter, r *http.Request, model Model) {
	names := slices.Insert(slices.Clone(model.Listed), 0, Model{Name: model.Name, Window: model.Window})
	path := strings.TrimSuffix(r.URL.Path, "/")
	if _, asked, one := strings.Cut(path, "/models/"); one {
		// A name that the job does not list means the policy.
		i := slices.IndexFunc(names, func(m Model) bool { return m.Name == asked })
		writeJSON(w, http.StatusOK, api.modelEntry(names[max(0, i)]))
		return
	}
	var entries []object
	for _, m := range names {
		entries = append(entries, api.modelEntry(m))
	}
	list := object{"object", "list", "data", entries}
	if api == Messages {
		list = object{"data", entries, "has_more", false, "first_id", model.Name, "last_id", names[len(names)-1].Name}
	}
	writeJSON(w, http.StatusOK, list)
}

func (api API) modelEntry(m Model) object {
	var window any
	if m.Window > 0 {
		window = m.Window
	}
	if api == Messages {
		return object{
			"id", m.Name, "type", "model", "display_name", m.Name, "created_at", "1970-01-01T00:00:00Z", "lifecycle", "active",
			"max_input_tokens", window,
		}
	}
	return object{"id", m.Name, "object", "model", "created", 0, "owned_by", "focus", "max_model_len", window}
}

// WriteCount answers a request of the kind [CountTokens].
func WriteCount(w http.ResponseWriter, tokens int) {
	writeJSON(w, http.StatusOK, object{"object", "response.input_tokens", "input_tokens", tokens})
}

// ReadBody returns the unpacked body of a request. The limit is in bytes, and also holds after unpacking.
func ReadBody(r *http.Request, limit int64) ([]byte, error) {
	tooLarge := func() error {
		return Errorf(TooLarge, "the body of the request is larger than the limit of %d bytes", limit)
	}
	if r.ContentLength > limit {
		return nil, tooLarge()
	}
	var from io.Reader = r.Body
	switch encoding := strings.ToLower(r.Header.Get("Content-Encoding")); encoding {
	case "", "identity":
	case "gzip":
		unpacked, err := gzip.NewReader(io.LimitReader(r.Body, limit))
		if err != nil {
			return nil, Errorf(BadRequest, "the body is not gzip: %v", err)
		}
		from = unpacked
	default:
		return nil, Errorf(Encoding, "Content-Encoding %.40q is not supported: use gzip or none", encoding)
	}
	// The client may announce more than it sends, so its Content-Length reserves at most 1 MiB.
	body := bytes.NewBuffer(make([]byte, 0, min(max(r.ContentLength, 0), 1<<20)+bytes.MinRead))
	if _, err := body.ReadFrom(io.LimitReader(from, limit+1)); err != nil {
		return nil, Errorf(BadRequest, "read the body: %v", err)
	}
	if int64(body.Len()) > limit {
		return nil, tooLarge()
	}
	return body.Bytes(), nil
}
