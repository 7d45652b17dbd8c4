package render

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"focus/rollout"
)

// ServedConfig configures the connection to a server that renders.
type ServedConfig struct {
	// URL is the address of the server, without a path. Required.
	URL string
	// Model is the name of the model on the server. vLLM requires it.
	Model string
	// Key is sent as a bearer token; "" sends none.
	Key string
	// Kwargs are further variables of the chat template.
	Kwargs map[string]any
	// Stops are the ids that end an assistant turn, the template's own first. vLLM
	// requires them. Without them a llama-server's eos_token is used.
	Stops []rollout.TokenID
	// Timeout is for one request; 0 means 30 seconds.
	Timeout time.Duration
	// Client sends the requests; nil means a new client.
	Client *http.Client
}

// Served lets a server render, for models whose template you do not have: vLLM
// ([NewServed]) or a llama-server ([NewLlama]). The ids are those of the server, as with
// [HFExact]: text from tools can become control tokens. A bridge renders the conversation
// three times.
//
// Deprecated: Use [Template] with the model's own chat template. focus does not use Served.
type Served struct {
	server dialect
	stops  []rollout.TokenID
	hash   string
}

// dialect sends requests to one kind of server.
type dialect interface {
	// ask renders messages. If next is true, the prompt for the next reply is included.
	ask(messages []rollout.Message, tools []rollout.ToolSchema, next bool) (rendered, error)
	// reply finds the last of the first n messages in the ids of the whole conversation.
	reply(messages []rollout.Message, n int, tools []rollout.ToolSchema, whole rendered) (servedReply, error)
}

// rendered is a conversation as the server renders it. vLLM returns no text.
type rendered struct {
	text string
	ids  []rollout.TokenID
}

// servedReply is the position of an assistant message in the ids of a conversation.
type servedReply struct {
	start int  // of the sampled ids, if same
	end   int  // the position of its stop token; -1 if not found
	same  bool // whether the ids up to its end are as they were sampled
}

// errNoEnd says that there is no place where a bridge can begin.
var errNoEnd = errors.New("served renderer: the end of the turn was not found in the server's ids: set stops to the ids that end a turn in this template; it may also be that the template does not show the next message")

// probe is a conversation that shows how a template ends a turn.
var probe = []rollout.Message{rollout.User("a"), rollout.Assistant("b"), rollout.User("c")}

// ready checks the configuration and fills in the defaults.
func (cfg ServedConfig) ready() (ServedConfig, error) {
	if cfg.URL == "" {
		return cfg, errors.New("url: missing")
	}
	cfg.URL = strings.TrimSuffix(cfg.URL, "/")
	cfg.Timeout = cmp.Or(max(cfg.Timeout, 0), 30*time.Second)
	if cfg.Client == nil {
		cfg.Client = &http.Client{}
	}
	cfg.Stops = slices.Clone(cfg.Stops)
	return cfg, nil
}

// StopIDs returns the stops of the configuration, or else those of the server.
func (s *Served) StopIDs() []rollout.TokenID { return slices.Clone(s.stops) }

// Hash returns a hash of the template's text. If the server does not return the text, it
// is a hash of the ids of a short conversation.
func (s *Served) Hash() string { return s.hash }

// Prompt returns the server's ids for a whole conversation. Sampled ids are used up to
// the first message that the template renders differently.
func (s *Served) Prompt(messages []rollout.Message, tools []rollout.ToolSchema) ([]rollout.TokenID, error) {
	whole, err := s.server.ask(messages, tools, true)
	if err != nil {
		return nil, err
	}
	var ids []rollout.TokenID
	at := 0
	for i, m := range messages {
		if len(m.Sampled) == 0 {
			continue
		}
		r, err := s.server.reply(messages, i+1, tools, whole)
		if err != nil {
			return nil, err
		}
		if !r.same || r.start < at {
			break
		}
		ids = append(append(ids, whole.ids[at:r.start]...), m.Sampled...)
		at = s.after(whole.ids, r.end, m.Sampled[len(m.Sampled)-1])
	}
	return append(ids, whole.ids[at:]...), nil
}

// Bridge returns the ids that the server puts after the reply.
func (s *Served) Bridge(g Gap) (Bridge, error) {
	if g.Covered < 1 || g.Covered > len(g.Messages) {
		return Bridge{}, fmt.Errorf("bridge after message %d of %d", g.Covered-1, len(g.Messages))
	}
	whole, err := s.server.ask(g.Messages, g.Tools, true)
	if err != nil {
		return Bridge{}, err
	}
	r, err := s.server.reply(g.Messages, g.Covered, g.Tools, whole)
	if err != nil {
		return Bridge{}, err
	}
	if r.end < 0 {
		return Bridge{}, errNoEnd
	}
	return Bridge{IDs: whole.ids[s.after(whole.ids, r.end, g.Last):], Rewrites: !r.same}, nil
}

// after returns where the new ids begin. That is after the stop token at end if the turn
// ended with this token or with another stop id. Otherwise the stop token is one of the
// new ids.
func (s *Served) after(whole []rollout.TokenID, end int, last rollout.TokenID) int {
	if last == whole[end] || whole[end] == s.stops[0] && slices.Contains(s.stops, last) {
		return end + 1
	}
	return end
}

func hashOf[T ~string | ~[]byte](b T) string {
	sum := sha256.Sum256([]byte(b))
	return hex.EncodeToString(sum[:])
}
