package server

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"bytes"

	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/policy/scripted"
	"focus/rollout"
)

// cpu reports the processor time per operation over all threads. On a shared
// machine it is more reliable than wall-clock time.
func cpu(b *testing.B) func() {
	used := func() int64 {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return u.Utime.Nano() + u.Stime.Nano()
	}
	start := used()
	return func() { b.ReportMetric(float64(used()-start)/float64(b.N), "cpu-ns/op") }
}

// sizes are the lengths of the prompts; the replies have 64 ids.
var sizes = []int{128, 8192}

const replyIDs = 64

func sample(n int) rollout.Tokens {
	t := rollout.Tokens{}
	for t.Len() < n {
		ids := make([]rollout.TokenID, min(64, n-t.Len()))
		for i := range ids {
			ids[i] = rollout.TokenID((t.Len() + i) * 7919 % 151643)
		}
		t = t.Append(ids...)
	}
	return t
}

func sampleRequest(n int, echo bool) (*dialect.Request, []byte) {
	sp := rollout.DefaultSampling()
	sp.Seed, sp.StopIDs = 123456789012345678, []rollout.TokenID{151645, 151643}
	o := &dialect.Request{Prompt: sample(n), Sampling: sp, Max: replyIDs, Echo: echo, ID: "run-abcdefgh-1-a1"}
	ids := sample(replyIDs).Slice()
	body, err := json.Marshal(vllmAnswer(&asked{Model: "tiny", Prompt: o.Prompt.Slice(), MaxTokens: replyIDs, ReturnIDs: echo}, ids...))
	if err != nil {
		panic(err)
	}
	return o, body
}

// canned returns a server that always sends the same bytes.
func canned(b *testing.B, n int) *httptest.Server {
	_, body := sampleRequest(n, false)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "application/json")
		w.Write(body)
	}))
	b.Cleanup(s.Close)
	return s
}

// BenchmarkGenerate measures the policy with a canned server; BenchmarkRaw sends
// the same bodies with net/http alone.
func BenchmarkGenerate(b *testing.B) {
	for _, n := range sizes {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			cfg := config(canned(b, n).URL)
			cfg.EchoFirst, cfg.EchoEvery, cfg.Model = 0, 0, "tiny"
			cfg.GenerateTimeout = 0
			p, err := New(cfg, scripted.NewChat())
			require.NoError(b, err)
			assume(p, Capabilities{Model: "tiny", Window: 1 << 20, NamesIDs: true})
			defer p.Close()
			o, _ := sampleRequest(n, false)
			sp := o.Sampling
			sp.MaxTokens = replyIDs
			b.ReportAllocs()
			defer cpu(b)()
			for b.Loop() {
				if _, err := p.Generate(b.Context(), policy.Prompt{Tokens: o.Prompt}, sp); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkRaw(b *testing.B) {
	for _, n := range sizes {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			s := canned(b, n)
			o, _ := sampleRequest(n, false)
			body, err := json.Marshal(asked{Model: "tiny", Prompt: o.Prompt.Slice()})
			require.NoError(b, err)
			client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}
			defer client.CloseIdleConnections()
			b.ReportAllocs()
			defer cpu(b)()
			for b.Loop() {
				resp, err := client.Post(s.URL+"/v1/completions", "application/json", bytes.NewReader(body))
				if err != nil {
					b.Fatal(err)
				}
				if _, err := io.Copy(io.Discard, resp.Body); err != nil {
					b.Fatal(err)
				}
				resp.Body.Close()
			}
		})
	}
}

// BenchmarkCheckSamples reports the time of the test of samples as a share of that of reading the same reply, which
// is only a part of a job's work. The reply is long, because the test costs the same for each token.
func BenchmarkCheckSamples(b *testing.B) {
	const tokens = 2048
	o, _ := sampleRequest(128, false)
	o.Sampling.MaxTokens = tokens
	body, err := json.Marshal(vllmAnswer(&asked{Prompt: o.Prompt.Slice(), MaxTokens: tokens}, sample(tokens).Slice()...))
	require.NoError(b, err)
	s := newServer(b, nil)
	s.complete = func(w http.ResponseWriter, _ *asked) { _, _ = w.Write(body) }
	cfg := config(s.URL)
	cfg.EchoFirst, cfg.EchoEvery = 0, 0
	p := newPolicy(b, cfg)
	assume(p, Capabilities{Window: 1 << 20, NamesIDs: true})
	r := p.fleet.all()[0]
	var checking time.Duration
	for b.Loop() {
		reply, err := p.Generate(b.Context(), policy.Prompt{Tokens: o.Prompt}, o.Sampling)
		require.NoError(b, err)
		began := time.Now()
		err = p.generator.retrier.attempter.checker.checkSamples(b.Context(), r, o, dialect.Piece{IDs: reply.Tokens, Logprobs: reply.Logprobs})
		checking += time.Since(began)
		require.NoError(b, err)
	}
	b.ReportMetric(100*checking.Seconds()/(b.Elapsed()-checking).Seconds(), "%-of-request")
	b.ReportMetric(float64(checking.Nanoseconds())/float64(b.N*tokens), "ns/token")
}
