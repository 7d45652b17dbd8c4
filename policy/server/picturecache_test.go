package server

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/picture/picturetest"
)

// flushRoute is SGLang's /flush_cache, with the admin key "secret".
type flushRoute struct {
	http.RoundTripper
	flushes *atomic.Int64
}

func (f flushRoute) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path != "/flush_cache" {
		return f.RoundTripper.RoundTrip(r)
	}
	w := httptest.NewRecorder()
	if r.Header.Get("Authorization") == "Bearer secret" {
		f.flushes.Add(1)
	} else {
		w.WriteHeader(http.StatusUnauthorized)
	}
	return w.Result(), r.Body.Close()
}

func TestSGLangDropsEncodedPicturesAtATrainersUpdate(t *testing.T) {
	t.Setenv("ADMIN_KEY", "secret")
	for name, test := range map[string]struct {
		engine, keyEnv              string
		pictures, flushes, warnings int
		unsalted                    bool
	}{
		"SGLang":                  {engine: "SGLang", keyEnv: "ADMIN_KEY", pictures: 1, flushes: 2},
		"without the key":         {engine: "SGLang", pictures: 1, warnings: 1},
		"no picture yet":          {engine: "SGLang", keyEnv: "ADMIN_KEY", flushes: 2},
		"text without the key":    {engine: "SGLang"},
		"text without a salt":     {engine: "SGLang", keyEnv: "ADMIN_KEY", unsalted: true},
		"pictures without a salt": {engine: "SGLang", keyEnv: "ADMIN_KEY", unsalted: true, pictures: 1, flushes: 2},
		"vLLM":                    {engine: "vLLM", keyEnv: "ADMIN_KEY", pictures: 1},
	} {
		t.Run(name, func(t *testing.T) {
			withPictures(t, func(t *testing.T, c *cluster) {
				var flushes atomic.Int64
				var notice strings.Builder
				c.between = func(rt http.RoundTripper) http.RoundTripper { return flushRoute{rt, &flushes} }
				c.start("a", c.seeing(test.engine))
				p := c.policy("a", func(c *Config) {
					c.AdminKeyEnv = test.keyEnv
					c.CacheSalt = !test.unsalted
					c.Notice = &notice
				})
				for range test.pictures {
					prepared(t, p, picturetest.New(t, 64, 64, 1))
				}
				p.SetVersion("1")
				p.SetVersion("2")
				require.EqualValues(t, test.flushes, flushes.Load())
				require.Equal(t, test.warnings, strings.Count(notice.String(), "/flush_cache at each update"), notice.String())
			})
		})
	}
}
