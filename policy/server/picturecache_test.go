package server

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/internal/turn/picture/picturetest"
	"focus/policy/internal/dialect"
)

// flushRoute is SGLang's /flush_cache, with the admin key "secret". The server is busy until idleAt.
type flushRoute struct {
	http.RoundTripper
	flushes *atomic.Int64
	idleAt  time.Time
}

func (f flushRoute) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path != "/flush_cache" {
		return f.RoundTripper.RoundTrip(r)
	}
	w := httptest.NewRecorder()
	switch {
	case r.Header.Get("Authorization") != "Bearer secret":
		w.WriteHeader(http.StatusUnauthorized)
	case time.Now().Before(f.idleAt):
		w.WriteHeader(http.StatusBadRequest)
	default:
		f.flushes.Add(1)
	}
	return w.Result(), r.Body.Close()
}

func TestSGLangDropsEncodedPicturesAtATrainersUpdate(t *testing.T) {
	t.Setenv("ADMIN_KEY", "secret")
	for name, test := range map[string]struct {
		engine, keyEnv    string
		pictures, flushes int
		busy              time.Duration
		// refused says that a picture stops the job after the updates.
		refused  bool
		unsalted bool
	}{
		"SGLang":                  {engine: "SGLang", keyEnv: "ADMIN_KEY", pictures: 1, flushes: 2},
		"without the key":         {engine: "SGLang", pictures: 1, refused: true},
		"busy for a while":        {engine: "SGLang", keyEnv: "ADMIN_KEY", pictures: 1, busy: idleLimit / 2, flushes: 2},
		"busy for ever":           {engine: "SGLang", keyEnv: "ADMIN_KEY", pictures: 1, busy: time.Hour, refused: true},
		"busy before any picture": {engine: "SGLang", keyEnv: "ADMIN_KEY", busy: idleLimit / 2, flushes: 1},
		"no picture yet":          {engine: "SGLang", keyEnv: "ADMIN_KEY", flushes: 2},
		"text without the key":    {engine: "SGLang", refused: true},
		"text without a salt":     {engine: "SGLang", keyEnv: "ADMIN_KEY", unsalted: true},
		"pictures without a salt": {engine: "SGLang", keyEnv: "ADMIN_KEY", unsalted: true, pictures: 1, flushes: 2},
		"vLLM":                    {engine: "vLLM", keyEnv: "ADMIN_KEY", pictures: 1},
	} {
		t.Run(name, func(t *testing.T) {
			withPictures(t, func(t *testing.T, c *cluster) {
				var flushes atomic.Int64
				idleAt := time.Now().Add(test.busy)
				c.between = func(rt http.RoundTripper) http.RoundTripper { return flushRoute{rt, &flushes, idleAt} }
				c.start("a", c.seeing(test.engine))
				p := c.policy("a", func(c *Config) {
					c.AdminKeyEnv = test.keyEnv
					c.CacheSalt = !test.unsalted
				})
				for range test.pictures {
					prepared(t, p, picturetest.New(t, 64, 64, 1))
				}
				p.SetVersion("1")
				p.SetVersion("2")
				_, err := p.Generate(t.Context(), prompt(5, 6), sampling(4))
				require.NoError(t, err, "text goes on")
				err = askWithPicture(t, p)
				require.EqualValues(t, test.flushes, flushes.Load())
				if !test.refused {
					require.NoError(t, err)
					return
				}
				require.ErrorContains(t, err, "refuses /flush_cache")
				require.Equal(t, blame.Job, blame.Of(err))
			})
		})
	}
}

func askWithPicture(t *testing.T, p *Policy) error {
	prompt, err := p.Prepare(showing(picturetest.New(t, 64, 64, 1)), nil)
	if err != nil {
		return err
	}
	_, err = p.Generate(t.Context(), prompt, sampling(4))
	return err
}

func TestAWorkerSendsNoPictureToAServerThatItsOwnerCouldNotFlush(t *testing.T) {
	withPictures(t, func(t *testing.T, c *cluster) {
		c.between = func(rt http.RoundTripper) http.RoundTripper { return flushRoute{RoundTripper: rt} }
		c.start("a", c.seeing("SGLang"))
		salted := func(c *Config) { c.CacheSalt = true }
		owner, worker := c.policy("a", salted), c.policy("a", salted)
		require.NoError(t, owner.train(t.Context(), "0"))
		worker.tracker.inherit(owner.lineage())
		require.NoError(t, askWithPicture(t, worker))

		owner.SetVersion("1")
		worker.tracker.inherit(owner.lineage())
		require.ErrorContains(t, askWithPicture(t, worker), "refuses /flush_cache")
	})
}

func TestPictureFlusherAsksAgainUntilTheServerIsIdle(t *testing.T) {
	t.Setenv("ADMIN_KEY", "secret")
	synctest.Test(t, func(t *testing.T) {
		var flushes atomic.Int64
		all := replicasAt(t, flushRoute{flushes: &flushes, idleAt: time.Now().Add(idleLimit / 2)}, "a")
		all[0].probeResult.Load().id.Dialect = dialect.SGLang()
		pf := &pictureFlusher{fleet: fleetOf(all), background: backgroundOf(t), adminKeyEnv: "ADMIN_KEY"}

		pf.flushAll(0)
		require.True(t, all[0].pictureCache.stale(), "the server was busy")
		for range 2 {
			require.NoError(t, pf.awaitFreshPictures(t.Context(), all[0]))
		}
		require.EqualValues(t, 1, flushes.Load())
	})
}
