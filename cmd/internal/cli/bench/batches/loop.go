package batches

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"focus/cmd/internal/cli/bench/harness"
	"focus/rollout"
)

const (
	// turnTokens is what the template adds to a turn, and foldTokens the instruction of a fold.
	turnTokens, foldTokens = 8, 300
	// The loop's observations are ids from firstWord on. These are no letters, which would look like a begun reply.
	firstWord, words = 500, 500
)

// conversation is one rollout of the plain loop.
type conversation struct {
	ctx          context.Context
	http         *http.Client
	url, session string
	speed        float64
	random       *rand.Rand
	turns        int
	// start is the first prompt, and ids the next one.
	start, ids []rollout.TokenID
}

// playLoop starts all rollouts at once, on the servers in turn.
func (r *runner) playLoop(ctx context.Context, w workload, urls []string) error {
	return r.playLimited(ctx, w, urls, w.conversations())
}

// playLimited is the loop behind a semaphore: each server has at most limit conversations, and the next
// one takes the first place that is free.
func (r *runner) playLimited(ctx context.Context, w workload, urls []string, limit int) error {
	places := make(chan string, limit*len(urls))
	for i := range cap(places) {
		places <- urls[i%len(urls)]
	}
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: w.tasks * group}}
	defer client.CloseIdleConnections()
	all, ctx := errgroup.WithContext(ctx)
	for i := range w.conversations() {
		task := i / w.roots
		start := r.chat.Encode("<|im_start|>user\n" + question(task) + "<|im_end|>\n<|im_start|>assistant\n")
		t := &conversation{
			ctx:     ctx,
			http:    client,
			url:     <-places,
			session: strconv.Itoa(i),
			speed:   r.speed,
			random:  rand.New(rand.NewPCG(uint64(i), 0)),
			turns:   turnsOf(task),
			start:   start,
			ids:     slices.Clone(start),
		}
		all.Go(func() error {
			defer func() { places <- t.url }()
			return w.play(t)
		})
	}
	return all.Wait()
}

// converse plays slow_game.py, and folds each prompt above a limit.
func (t *conversation) converse(limit int) error {
	for range t.turns + t.random.IntN(11) - 5 {
		if len(t.ids) > limit {
			// A fold reads the transcript after an instruction, so nothing of it is cached.
			t.ids = t.appendRandom(nil, foldTokens+len(t.ids))
			asked := len(t.ids)
			if _, err := t.sample(2048); err != nil {
				return err
			}
			t.ids = t.appendRandom(slices.Concat(t.start, t.ids[asked:]), turnTokens)
		}
		if _, err := t.sample(1000); err != nil {
			return err
		}
		select {
		case <-time.After(time.Duration(min(60, math.Exp(0.7+t.random.NormFloat64())) / t.speed * 1e9)):
		case <-t.ctx.Done():
			return t.ctx.Err()
		}
		t.ids = t.appendRandom(t.ids, turnTokens+100+t.random.IntN(701))
	}
	return nil
}

// branch samples a reply of at most maxTokens ids. After each of its first forks segments, the reply branches in two.
func (t *conversation) branch(forks, maxTokens int) error {
	if forks == 0 {
		_, err := t.sample(maxTokens)
		return err
	}
	if ended, err := t.sample(segment); ended || err != nil {
		return err
	}
	other := *t
	other.ids = slices.Clone(t.ids)
	other.random = rand.New(rand.NewPCG(t.random.Uint64(), 0))
	other.session = fmt.Sprint(t.session, "-", forks)
	done := make(chan error)
	go func() { done <- other.branch(forks-1, maxTokens-segment) }()
	return errors.Join(t.branch(forks-1, maxTokens-segment), <-done)
}

func (t *conversation) appendRandom(ids []rollout.TokenID, n int) []rollout.TokenID {
	for range n {
		ids = append(ids, firstWord+t.random.Int32N(words))
	}
	return ids
}

// sample adds a reply to the ids, and reports whether the model has ended it.
func (t *conversation) sample(maxTokens int) (ended bool, err error) {
	body := fmt.Appendf(make([]byte, 0, 200+4*len(t.ids)), `{"model":"fake","max_tokens":%d,"seed":%d,"logprobs":0,"return_tokens_as_token_ids":true,"prompt":[`, maxTokens, t.random.Int32())
	for _, id := range t.ids {
		body = append(strconv.AppendInt(body, int64(id), 10), ',')
	}
	req, err := http.NewRequestWithContext(t.ctx, http.MethodPost, t.url+"/v1/completions", bytes.NewReader(append(body[:len(body)-1], "]}"...)))
	if err != nil {
		return false, err
	}
	req.Header = http.Header{"Content-Type": {"application/json"}, "X-Session-Id": {t.session}}
	var got struct {
		Choices [1]struct {
			Finish   string `json:"finish_reason"`
			Logprobs struct{ Tokens []string }
		}
	}
	if err := harness.Call(t.http, req, &got); err != nil {
		return false, err
	}
	for _, name := range got.Choices[0].Logprobs.Tokens {
		id, err := strconv.ParseInt(strings.TrimPrefix(name, "token_id:"), 10, 32)
		if err != nil {
			return false, fmt.Errorf("read a reply of %s: %w", t.url, err)
		}
		t.ids = append(t.ids, rollout.TokenID(id))
	}
	return got.Choices[0].Finish == "stop", nil
}
