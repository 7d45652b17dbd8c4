package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/batch/tally"
	"focus/internal/client/chatapi"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
)

// The kinds of a [NamedModel].
const (
	kindPolicy    = "policy"
	kindOpenAI    = "openai"
	kindAnthropic = "anthropic"
)

// NamedModel says who answers the requests that name a model.
type NamedModel struct {
	// Kind says who answers: openai or anthropic for another server, which gets the requests as they are, or policy.
	Kind string `yaml:"kind,short"`
	// Train says whether the replies of the kind policy are trained. Default true.
	Train *bool `yaml:"train" default:"true"`
	// URL is the base address of the server, such as http://127.0.0.1:8001/v1. An address without a path gets /v1.
	URL string `yaml:"url"`
	// Model is the server's name of the model. Default: the name that the program uses.
	Model string `yaml:"model"`
	// APIKeyEnv is the environment variable that has the key. Default: no key is sent.
	APIKeyEnv string `yaml:"api_key_env"`
	// RequestsPerMinute spreads the requests evenly over time. Default 0: no limit.
	RequestsPerMinute int `yaml:"requests_per_minute" resume:"free"`
	// TokensPerMinute limits the rate of tokens. A request counts with a quarter of its bytes and the most
	// tokens of its reply. Default 0: no limit.
	TokensPerMinute int `yaml:"tokens_per_minute" resume:"free"`
	// Connections is how many requests can be open at the same time. Default 32.
	Connections int `yaml:"connections"`
	// Timeout is the time limit of one attempt. Default 10m.
	Timeout time.Duration `yaml:"timeout" resume:"free"`
	// Retries is how often a failed request is sent again before `run.outage_wait` begins. Default 5. A negative
	// number means never.
	Retries int `yaml:"retries"`
}

// isTrained reports whether the name means the trained policy, as each name does that the job does not list.
func (n NamedModel) isTrained() bool { return n.Kind == kindPolicy && (n.Train == nil || *n.Train) }

func (n NamedModel) validate() error {
	switch n.Kind {
	case kindPolicy:
		if n != (NamedModel{Kind: n.Kind, Train: n.Train}) {
			return errors.New("kind: policy is the job's own policy, and has only the key train. For another server, write kind: openai")
		}
		return nil
	case kindOpenAI, kindAnthropic:
		if n.Train != nil && *n.Train {
			return errors.New("train: the replies of another server are never trained: remove the key")
		}
		return n.client().Validate()
	}
	return fmt.Errorf("kind: %q, must be openai, anthropic or policy", n.Kind)
}

// client returns the settings of the client of another server.
func (n NamedModel) client() chatapi.Config {
	c := chatapi.Config{
		URL: n.URL, Model: n.Model, APIKeyEnv: n.APIKeyEnv, Connections: n.Connections, Timeout: n.Timeout, Retries: n.Retries,
		RequestsPerMinute: n.RequestsPerMinute, TokensPerMinute: n.TokensPerMinute,
	}
	// The SDKs of Anthropic add /v1 to any base address, so users know addresses such as https://HOST/anthropic.
	u, err := url.Parse(n.URL)
	if err == nil && u.Host != "" && n.Kind == kindAnthropic && !strings.HasSuffix(strings.TrimRight(u.Path, "/"), "/v1") {
		c.URL = u.JoinPath("v1").String()
	}
	return c
}

// validateModels reports every problem of the key models.
func validateModels(models map[string]NamedModel) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(models)) {
		if name == "" || name == kindPolicy && !models[name].isTrained() {
			errs = append(errs, fmt.Errorf("models: the name %q always means the trained policy: let the program use another one", name))
		}
		err := models[name].validate()
		if err == nil {
			continue
		}
		for line := range strings.SplitSeq(err.Error(), "\n") {
			errs = append(errs, fmt.Errorf("models: %s: %s", name, line))
		}
	}
	return errors.Join(errs...)
}

// otherModel is a model that a program can name and that is not the trained policy: another server, or the policy
// without training.
type otherModel struct {
	name string
	// client is nil for the untrained policy.
	client    *chatapi.Client
	anthropic bool
}

// namedModels is the part of a [Model] that comes from the key player.models.
type namedModels struct {
	// Warnings takes the warnings for the user. It may be nil.
	Warnings *notice.Channel

	// KnownAgent says that the program is a known agent, all of whose model names mean the agent itself.
	KnownAgent bool
	// InSandbox says that the program runs the model's commands in the sandbox of a terminal task.
	InSandbox bool

	// named has the key player.models, and listed the entries for those names in the answer to /v1/models.
	named  map[string]NamedModel
	listed []wire.Model
	// others has the models that are not the trained policy, by their names.
	others map[string]*otherModel
	// untrained is the policy without the limits of a rollout. It is nil unless player.models has a name with train:
	// false.
	untrained *Model
}

// openModels makes a client or a model for each name in player.models. It sends no request.
func (m *Model) openModels(c agent.Config, r Rules) (err error) {
	m.named = r.Models
	m.others = map[string]*otherModel{}
	for _, name := range slices.Sorted(maps.Keys(r.Models)) {
		named := r.Models[name]
		if named.Kind != kindPolicy {
			m.listed = append(m.listed, wire.Model{Name: name})
		} else if name != m.Name() {
			m.listed = append(m.listed, wire.Model{Name: name, Window: m.Window()})
		}
		other := &otherModel{name: name, anthropic: named.Kind == kindAnthropic}
		switch {
		case named.isTrained():
			continue
		case named.Kind != kindPolicy:
			named.Model = cmp.Or(named.Model, name)
			other.client, err = chatapi.New(named.client())
		case m.untrained == nil:
			m.untrained, err = newUntrainedModel(c, r)
		}
		if err != nil {
			return fmt.Errorf("models: %s: %w", name, err)
		}
		m.others[name] = other
	}
	return nil
}

// lacksName reports whether the job has not said what a model name means.
func (m *Model) lacksName(name string) bool {
	_, listed := m.named[name]
	return !listed && name != kindPolicy && name != m.Name()
}

// noteModelName stops the job if a program asks the trained policy under two names, and the job has not said what both
// mean. One of them may be a judge, which would learn to give good grades.
func (s *Session) noteModelName(name string) {
	if name == "" {
		return
	}
	s.mu.Lock()
	// A model with a shell can invent any number of names, and a few are enough for the advice.
	const mostNames = 16
	isNew := !slices.Contains(s.modelNames, name) && (len(s.modelNames) < mostNames || !slices.ContainsFunc(s.modelNames, s.model.lacksName))
	if isNew {
		s.modelNames = append(s.modelNames, name)
	}
	names := slices.Clone(s.modelNames)
	s.mu.Unlock()
	if !isNew || len(names) < 2 || !slices.ContainsFunc(names, s.model.lacksName) {
		return
	}
	s.counts.mark(tally.CountSeveralNames)
	if s.model.KnownAgent {
		return
	}
	s.model.Warnings.Warn(notice.ProgramModels, s.model.adviceOnNames(names))
	if s.model.Warnings.StopsAt(notice.ProgramModels) {
		s.life.fail(blame.Mark(blame.Job, s.model.Warnings.Err()))
	}
}

// adviceOnNames returns the refusal of a program that has asked the trained policy under these names.
func (m *Model) adviceOnNames(names []string) string {
	var entries []string
	for i, name := range names {
		switch {
		case !m.lacksName(name):
		case i == 0:
			entries = append(entries, fmt.Sprintf("%.80q: policy", name))
		default:
			entries = append(entries, fmt.Sprintf("%.80q: {kind: policy, train: false}", name))
		}
	}
	return fmt.Sprintf("the program asks for the models %.80q and %.80q. The policy would answer both and be trained as both, even as a judge or a simulated user. "+
		"Say what the names mean, as in `player.models: {%s}`: policy is the trained policy, {kind: policy, train: false} the policy without training, "+
		"and {kind: openai, url: URL} another server", names[0], names[len(names)-1], strings.Join(entries, ", "))
}
