// Package fake is a vLLM server without a model. It answers /v1/completions
// with ids from a script or from a hash. It can add latency, and it can fail in
// the same ways as real servers. Tests run it in their own process, over a
// loopback port or in memory. Benchmarks use it as a server that needs almost
// no CPU time.
//
// Invariants:
//
//  1. The same prompt and seed get the same reply from every server with the
//     same configuration, whatever other requests are in flight.
//  2. Without a script, each id depends on all ids before it. Its logprob
//     depends on these ids and on itself. So one greedy request for n ids
//     gives the same ids as one for k and one for n-k, and scoring sampled ids
//     gives the logprobs that were reported when they were sampled.
//  3. A fault applies exactly to the requests that match its rule, and is
//     counted. Without rules, a strict client finds no error in any reply.
//  4. After a client disconnects or the server closes, no goroutine of the
//     request remains, also during a latency or a stall.
//  5. Without a cache, each id is copied at most once. A scanner reads the prompt in one pass,
//     and an echo sends back the original bytes.
//  6. Arrays depend on id and position, so a test sees each shift. For the id at position p, the n-th of
//     the experts of all layers is (31·id + 7·p + n) mod their number. Its sampling mask has the id and the
//     p mod 4 ids after it, even if top-k is less, as after a tie; with top-k 1 it has only the id. SGLang's
//     logprob within the mask is half of the other one. With Config.TopLogprobs, the ids after a sampled id share
//     the probability that it leaves: each gets half of the rest, or an equal part within a mask. An id that is alone
//     in its mask then has the logprob 0.
//  7. With [Pictures], the ids and logprobs after a picture depend on its bytes. Pictures that do not fit
//     their marks get the answer of vLLM 0.32 or SGLang 1.0.1, which is often 200.
//
// A server for a test:
//
//	srv, err := fake.Start(fake.Config{
//		Latency: fake.Latency{Fixed: 20 * time.Millisecond, PerToken: time.Millisecond},
//		Rules:   []fake.Rule{{Fault: fake.HTTP503, Every: 10, RetryAfter: "1"}},
//	})
//	if err != nil {
//		return err
//	}
//	defer srv.Close()
//	// … a client against srv.URL …
//	peak := srv.Stats().Peak
//
// [StartPipe] starts a server in memory, for testing/synctest. [Main] is the
// server as a program; see fakeserver.
//
// The server records temperature and truncation but does not use them. The text
// of replies is empty, except with the flag --reply varied, and stop strings
// never match. A request has one prompt and gets one choice.
package fake
