package server

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fake"
	"focus/internal/fault/blame"
	"focus/internal/turn/picture/picturetest"
	"focus/policy"
	"focus/policy/render"
	"focus/policy/tinylm"
	"focus/rollout"
)

// withPictures is inCluster for a vision-language model.
func withPictures(t *testing.T, test func(*testing.T, *cluster)) {
	folder := picturetest.Model(t, tinylm.Bundled())
	inCluster(t, func(t *testing.T, c *cluster) {
		c.chat = func() *render.Chat {
			chat, err := render.Load(folder, render.Options{})
			require.NoError(t, err)
			return chat
		}
		c.eos = 2
		test(t, c)
	})
}

// seeing returns a server of that model, which records its requests.
func (c *cluster) seeing(engine string) fake.Config {
	cfg := fake.Config{Vocab: 1132 + 4, Encode: c.chat().Encode, Pictures: fake.Pictures{Pad: picturetest.ImagePad}, Record: 1000, SGLang: engine == "SGLang"}
	if engine == "vLLM" {
		cfg.Generate = "ids"
	}
	return cfg
}

func onBothEngines(t *testing.T, test func(*testing.T, *cluster, fake.Config)) {
	for _, engine := range []string{"vLLM", "SGLang"} {
		t.Run(engine, func(t *testing.T) {
			withPictures(t, func(t *testing.T, c *cluster) { test(t, c, c.seeing(engine)) })
		})
	}
}

func showing(pictures ...rollout.Picture) []rollout.Message {
	m := rollout.User("What is this?")
	for _, p := range pictures {
		m = m.WithPicture(p)
	}
	return []rollout.Message{m}
}

func prepared(t *testing.T, p *Policy, pictures ...rollout.Picture) policy.Prompt {
	t.Helper()
	prompt, err := p.Prepare(showing(pictures...), nil)
	require.NoError(t, err)
	return prompt
}

func greedily(n int) rollout.SamplingParams {
	sp := sampling(n)
	sp.Temperature = 0
	return sp
}

// seen notes the pictures that the model of a server sees in each request.
type seen struct {
	mu       sync.Mutex
	pictures [][]fake.Picture
}

func (s *seen) script(r *fake.Request, out *fake.Reply) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pictures = append(s.pictures, slices.Clone(r.Pictures))
	fake.Chain(1000)(r, out)
}

func (s *seen) last() []fake.Picture {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pictures[len(s.pictures)-1]
}

func TestPicturesReachTheModelInOrder(t *testing.T) {
	onBothEngines(t, func(t *testing.T, c *cluster, cfg fake.Config) {
		var model seen
		cfg.Script = model.script
		c.start("a", cfg)
		p := c.policy("a")
		red, blue := picturetest.New(t, 64, 96, 1), picturetest.New(t, 64, 96, 2)
		var logprobs [][]float32
		for _, pair := range [][]rollout.Picture{{red, blue}, {blue, red}} {
			prompt := prepared(t, p, pair...)
			span := prompt.Tokens.Pictures(0)[1]
			require.Equal(t, picturetest.Expand(64, 96), prompt.Tokens.Slice()[span.Start:span.End])
			reply, err := p.Generate(t.Context(), prompt, greedily(6))
			require.NoError(t, err)
			require.Equal(t, []string{pair[0].SHA256, pair[1].SHA256}, []string{model.last()[0].SHA256, model.last()[1].SHA256})
			scores, err := p.Score(t.Context(), prompt.Tokens, reply.Tokens)
			require.NoError(t, err)
			require.Equal(t, reply.Logprobs, scores)
			logprobs = append(logprobs, scores)
		}
		require.NotEqual(t, logprobs[0], logprobs[1])
	})
}

func TestAReplyWithAPictureGoesOnAfterAPause(t *testing.T) {
	withPictures(t, func(t *testing.T, c *cluster) {
		var model seen
		cfg := c.seeing("vLLM")
		cfg.Script = model.script
		cfg.Interruptible = true
		cfg.Latency.PerToken = time.Second
		cfg.Experts = fake.Experts{Layers: 2, PerToken: 2, Count: 8}
		c.start("a", cfg, "v1")
		p := c.policy("a")
		p.model.experts = []int{2, 2}
		prompt := prepared(t, p, picturetest.New(t, 64, 64, 1))
		sp := greedily(10)
		sp.Arrays = []string{rollout.ArrayRoutedExperts}
		whole, err := p.Generate(t.Context(), prompt, sp)
		require.NoError(t, err)
		before := model.last()[0].UUID

		go func() {
			time.Sleep(5 * time.Second)
			if resume, err := p.pauseForTrainer(t.Context()); assert.NoError(t, err) {
				resume()
			}
		}()
		parts, err := p.Generate(t.Context(), prompt, sp)
		require.NoError(t, err)
		require.EqualValues(t, 1, p.Stats().Continued)
		require.Equal(t, whole.Logprobs, parts.Logprobs)
		n := prompt.Tokens.Len() + 10
		want, _ := rollout.Arrays(whole.Arrays).Whole(rollout.ArrayRoutedExperts, n)
		got, _ := rollout.Arrays(parts.Arrays).Whole(rollout.ArrayRoutedExperts, n)
		require.Equal(t, want, got)

		// The label is v1 all the time, but a trainer can have changed the weights.
		afterPause := model.last()[0].UUID
		require.NotEqual(t, before, afterPause)
		p.SetVersion("v1")
		_, err = p.Generate(t.Context(), prompt, sp)
		require.NoError(t, err)
		require.NotEqual(t, afterPause, model.last()[0].UUID)
	})
}

func TestEachSizeIsAskedForOnce(t *testing.T) {
	withPictures(t, func(t *testing.T, c *cluster) {
		cfg := c.seeing("vLLM")
		cfg.Latency.Fixed = time.Second
		server := c.start("a", cfg)
		p := c.policy("a")
		before := server.Stats().Requests
		_, err := p.Prepare([]rollout.Message{rollout.User("Only text.")}, nil)
		require.NoError(t, err)
		require.Equal(t, before, server.Stats().Requests)

		require.NoError(t, p.pictures.checkPictures(t.Context()))
		before = server.Stats().Requests
		var group sync.WaitGroup
		for seed := range 20 {
			picture := picturetest.New(t, 64, 64+32*(seed%2), seed)
			group.Go(func() {
				_, err := p.Prepare(showing(picture), nil)
				assert.NoError(t, err)
			})
		}
		group.Wait()
		prepared(t, p, picturetest.New(t, 64, 64, 99))
		require.EqualValues(t, 2, server.Stats().Requests-before)
	})
}

func TestExpansionsAreForgottenWhenThereAreTooMany(t *testing.T) {
	var ps pictureExpander
	ids := make([]rollout.TokenID, maxKeptIDs/4)
	for width := range 100 {
		ps.cacheExpansion([2]int{width, 1}, ids)
		require.NotNil(t, ps.cachedExpansion([2]int{width, 1}))
		require.LessOrEqual(t, len(ps.expansions), 4)
	}
}

func TestPrepareWaitsForAServerAsLongAsItsContextAllows(t *testing.T) {
	withPictures(t, func(t *testing.T, c *cluster) {
		cfg := c.seeing("vLLM")
		c.start("a", cfg)
		p := c.policy("a")
		ctx, cancel := context.WithCancel(blame.WithOutageWait(t.Context(), &blame.OutageWait{Limit: time.Hour}))
		release := p.Abilities().Bind(ctx)
		prepare := func(height int) chan error {
			picture := picturetest.New(t, 64, height, 1)
			done := make(chan error, 1)
			go func() {
				_, err := p.Prepare(showing(picture), nil)
				done <- err
			}()
			time.Sleep(time.Minute)
			synctest.Wait()
			require.Empty(t, done)
			return done
		}

		c.kill("a")
		done := prepare(64)
		c.start("a", cfg)
		require.NoError(t, <-done)

		_, err := p.pauseForTrainer(t.Context())
		require.NoError(t, err)
		done = prepare(96)
		cancel()
		require.ErrorIs(t, <-done, context.Canceled)

		release()
		done = prepare(96)
		require.NoError(t, p.Close())
		require.ErrorIs(t, <-done, context.Canceled)
	})
}

func TestThePromptIsComparedInEveryRequestWithPictures(t *testing.T) {
	onBothEngines(t, func(t *testing.T, c *cluster, cfg fake.Config) {
		c.start("a", cfg)
		p := c.policy("a", func(c *Config) { c.EchoFirst, c.EchoEvery = 0, 0 })
		// The count of ids is right, but the server makes 4 and 6 pads of these pictures.
		small, large := picturetest.New(t, 64, 64, 1), picturetest.New(t, 64, 96, 1)
		ids := rollout.NewTokens(5).AppendPicture(small, picturetest.Mark(), picturetest.Expand(64, 96)).AppendPicture(large, picturetest.Mark(), picturetest.Expand(64, 64))
		_, err := p.Generate(t.Context(), policy.Prompt{Tokens: ids}, sampling(4))
		require.ErrorIs(t, err, policy.ErrEcho)
		_, err = p.Score(t.Context(), ids, []rollout.TokenID{7})
		require.ErrorIs(t, err, policy.ErrEcho)
	})
}

func TestIDsThatDoNotFitTheirPicturesAreNotSent(t *testing.T) {
	withPictures(t, func(t *testing.T, c *cluster) {
		server := c.start("a", c.seeing("vLLM"))
		p := c.policy("a")
		good := prepared(t, p, picturetest.New(t, 64, 64, 1)).Tokens
		span := good.Pictures(0)[0]
		before := server.Stats().Requests
		for name, ids := range map[string]rollout.Tokens{
			"a cut":               good.Truncate(span.End - 1).Append(5),
			"ids without a span":  rollout.NewTokens(good.Slice()...),
			"a pad before a span": rollout.NewTokens(picturetest.ImagePad).AppendFrom(good, span.Start),
			"a pad after a span":  good.Truncate(span.End).Append(picturetest.ImagePad),
		} {
			_, err := p.Generate(t.Context(), policy.Prompt{Tokens: ids}, sampling(4))
			require.Equal(t, blame.Refused, blame.Of(err), name)
			_, err = p.Score(t.Context(), ids, []rollout.TokenID{7})
			require.Equal(t, blame.Refused, blame.Of(err), name)
			_, err = p.generator.scoreTop(t.Context(), ids, []rollout.TokenID{7}, 0)
			require.Equal(t, blame.Refused, blame.Of(err), name)
		}
		require.Equal(t, before, server.Stats().Requests)
	})
}

func TestAReplyEndsAtAPictureToken(t *testing.T) {
	onBothEngines(t, func(t *testing.T, c *cluster, cfg fake.Config) {
		cfg.Script = fake.Say(func([]rollout.TokenID) []rollout.TokenID { return []rollout.TokenID{7, 8, picturetest.ImagePad, 9} })
		c.start("a", cfg)
		p := c.policy("a")
		require.Contains(t, p.Abilities().PictureIDs, picturetest.ImagePad)
		reply, err := p.Generate(t.Context(), prompt(5, 6), sampling(8))
		require.NoError(t, err)
		require.Equal(t, []rollout.TokenID{7, 8, picturetest.ImagePad}, reply.Tokens)
		require.Equal(t, picturetest.ImagePad, reply.Matched)
	})
}

func TestPicturesThatTheServerRefuses(t *testing.T) {
	withPictures(t, func(t *testing.T, c *cluster) {
		cfg := c.seeing("vLLM")
		cfg.Pictures.Limit = 1
		cfg.Window = 400
		c.start("a", cfg)
		var notice strings.Builder
		p := c.policy("a", func(c *Config) { c.Notice = &notice })
		require.NoError(t, p.pictures.checkPictures(t.Context()))

		_, err := p.Prepare(showing(picturetest.New(t, 600, 2, 1)), nil)
		require.ErrorContains(t, err, "600×2 pixels")
		require.ErrorContains(t, err, "aspect ratio")
		require.ErrorContains(t, err, "over 200 times as long as the other, which Qwen's models refuse: pad or crop")
		require.Equal(t, blame.Refused, blame.Of(err))

		_, err = p.Generate(t.Context(), prepared(t, p, picturetest.New(t, 700, 700, 1)), sampling(4))
		require.ErrorIs(t, err, policy.ErrContextFull)
		require.Contains(t, notice.String(), "700×700 pixels alone fills the server's window")

		one := picturetest.New(t, 64, 64, 1)
		_, err = p.Generate(t.Context(), prepared(t, p, one, one), sampling(4))
		require.ErrorContains(t, err, "a prompt has 2 of them; raise --limit-mm-per-prompt")
		require.Equal(t, blame.Job, blame.Of(err))
	})
}

// proxy changes the body of each request on its way to a server.
type proxy struct {
	http.RoundTripper
	change func(host string, body map[string]any)
}

func (p proxy) RoundTrip(r *http.Request) (*http.Response, error) {
	var body map[string]any
	if r.Body != nil && json.NewDecoder(r.Body).Decode(&body) == nil {
		p.change(r.URL.Host, body)
		text, _ := json.Marshal(body)
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(text)), int64(len(text))
	}
	return p.RoundTripper.RoundTrip(r)
}

func TestServersThatCannotProvePicturesAreRefused(t *testing.T) {
	cases := map[string]struct {
		engine, dialect, want string
		server                func(*fake.Config)
		proxy                 func(host string, body map[string]any)
		// onlyAtTheStart says that the first picture does not ask every replica.
		onlyAtTheStart bool
	}{
		"no generate route":      {want: "start vLLM with --enable-scale-out"},
		"the other route":        {engine: "vLLM", dialect: "vllm", want: "without policy.dialect"},
		"a text model on vLLM":   {engine: "vLLM", server: func(c *fake.Config) { c.Pictures.Pad = 0 }, want: "serve a vision-language model"},
		"a text model on SGLang": {engine: "SGLang", server: func(c *fake.Config) { c.Pictures.Pad = 0 }, want: "ignores an image"},
		"a router that drops them": {engine: "vLLM", want: "ignores an image", proxy: func(_ string, body map[string]any) {
			delete(body, "content_parts")
		}},
		"a router that drops the second": {engine: "vLLM", want: "depend on the text beside it", proxy: func(_ string, body map[string]any) {
			if parts, ok := body["content_parts"].([]any); ok {
				body["content_parts"] = parts[:1]
			}
		}},
		"newlines that merge": {engine: "vLLM", want: "as with Gemma 3", proxy: func(_ string, body map[string]any) {
			if ids, _ := body["token_ids"].([]any); body["content_parts"] != nil && len(ids) > 3 {
				body["token_ids"] = ids[1:]
			}
		}},
		"replicas with other settings": {engine: "vLLM", want: "same settings", onlyAtTheStart: true, proxy: func(host string, body map[string]any) {
			parts, _ := body["content_parts"].([]any)
			for i := range parts {
				if host == "b" {
					parts[i].(map[string]any)["uuid"] = "always the first picture"
				}
			}
		}},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			withPictures(t, func(t *testing.T, c *cluster) {
				cfg := c.seeing(test.engine)
				if test.server != nil {
					test.server(&cfg)
				}
				if test.proxy != nil {
					c.between = func(rt http.RoundTripper) http.RoundTripper { return proxy{rt, test.proxy} }
				}
				c.start("a", cfg)
				c.start("b", cfg)
				p := c.policy("a b", func(c *Config) { c.Dialect = test.dialect })
				errs := []error{p.pictures.checkPictures(t.Context())}
				if !test.onlyAtTheStart {
					_, err := p.Prepare(showing(picturetest.New(t, 64, 64, 1)), nil)
					errs = append(errs, err)
				}
				for _, err := range errs {
					require.ErrorIs(t, err, policy.ErrNoPictures)
					require.ErrorContains(t, err, test.want)
					require.Equal(t, blame.Job, blame.Of(err))
				}
			})
		})
	}
}

func TestTheGenerateRouteIsTakenForAModelWithPictures(t *testing.T) {
	withPictures(t, func(t *testing.T, c *cluster) {
		cfg := c.seeing("vLLM")
		cfg.Generate = "names" // its replies do not name their weights, so a text model would not use it
		c.start("a", cfg)
		require.NoError(t, c.policy("a").pictures.checkPictures(t.Context()))
	})
}

func TestLlamaServerTakesNoPictures(t *testing.T) {
	p := wires()["llama"].serve(t, func(*sampled) {})
	r := p.fleet.all()[0]
	require.ErrorContains(t, checkPictureRoute(r, r.probeResult.Load(), "llama"), "use vLLM or SGLang")
	require.ErrorIs(t, p.pictures.checkPictures(t.Context()), policy.ErrNoPictures)
}

func TestPictureExpanderNeedsAServerOnlyForANewSize(t *testing.T) {
	e := &pictureExpander{served: newServedModel(Config{}), background: backgroundOf(t)}
	e.cacheExpansion([2]int{64, 32}, []rollout.TokenID{7, 7})
	ids, err := e.expand(rollout.Picture{Width: 64, Height: 32})
	require.NoError(t, err)
	require.Equal(t, []rollout.TokenID{7, 7}, ids)
	_, err = e.expand(rollout.Picture{Width: 32, Height: 64})
	require.ErrorIs(t, err, policy.ErrNoPictures, "no server was probed")
}

func TestPictureExpanderRefusesAServerThatIgnoresImages(t *testing.T) {
	e := &pictureExpander{model: scriptedModel()}
	e.model.pictureMark = []rollout.TokenID{7}
	unchanged := func(_ context.Context, prompt rollout.Tokens) ([]rollout.TokenID, error) { return prompt.Slice(), nil }
	_, err := e.proveExpansions(t.Context(), "a", unchanged)
	require.ErrorContains(t, err, "server a ignores an image")
	require.Equal(t, blame.Job, blame.Of(err))
}
