package hub

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"focus/internal/backoff"
	"focus/internal/lazyregexp"
)

const (
	tokenizerFile = "tokenizer.json"
	weightsFile   = "model.safetensors"
)

// smallFiles are the files that the packages tokenizer, render and vllm read.
var smallFiles = lazyregexp.New(`^(tokenizer\.json|tokenizer_config\.json|chat_template\.jinja|chat_template\.json|` +
	`additional_chat_templates/\w[\w.-]*\.jinja|config\.json|generation_config\.json)$`)

// folder returns the folder of a model with the required files and all small files.
func (c *client) folder(ctx context.Context, n name, required []string) (string, error) {
	r := c.repo(n)
	commit := r.commit(n.revision)
	names := r.names(commit)
	if names == nil {
		found, all, err := c.list(ctx, n, cmp.Or(commit, n.revision))
		if err != nil && commit != "" && r.has(commit, required...) {
			// Python has filled the cache, and only the hub knows whether the model has more files.
			c.warnOfCache(n, "model", err)
			return r.snapshot(commit), nil
		}
		if _, ok := errors.AsType[*temporary](err); ok {
			err = fmt.Errorf("no model of this name is in the cache or can be downloaded: %w; HF_ENDPOINT can name another hub", err)
		}
		if err != nil {
			return "", fmt.Errorf("there is no folder %s, and %w%s", n.repo, err, similar(n.repo))
		}
		// A complete cache can be read-only.
		if err := r.remember(n.revision, found, all); err != nil && !r.has(found, required...) {
			return "", c.unwritable(err)
		}
		commit, names = found, all
	}
	for _, f := range required {
		if !slices.Contains(names, f) {
			return "", missing(n, f)
		}
	}
	absent := slices.DeleteFunc(slices.Clone(names), func(f string) bool {
		return !smallFiles.MatchString(f) && !slices.Contains(required, f) || r.has(commit, f)
	})
	if len(absent) > 0 && !c.offline {
		fmt.Fprintf(c.notice, "downloading %s from %s: %s\n", n.repo, c.host, strings.Join(absent, ", "))
	}
	for _, f := range absent {
		if err := c.download(ctx, n, commit, f); err != nil {
			return "", fmt.Errorf("%s: %w", f, err)
		}
	}
	return r.snapshot(commit), nil
}

// missing says that a model does not have a file that focus needs.
func missing(n name, file string) error {
	if file == weightsFile {
		return fmt.Errorf("%s has no %s: its weights have another format or are in several files, which focus cannot read", n.repo, file)
	}
	return fmt.Errorf("%s has no %s, and focus reads no other tokenizer. In Python, AutoTokenizer.from_pretrained(%q).save_pretrained(FOLDER) can write one; then name that folder",
		n.repo, file, n.repo)
}

// longestWait is counted in first pauses. It is longer than the five minutes of the hub's rate limits.
const longestWait = 600

// retry calls f until it succeeds, at most five times. Other errors than temporary ones end it
// at once.
func (c *client) retry(ctx context.Context, f func() error) error {
	for try := 1; ; try++ {
		err := f()
		if _, ok := errors.AsType[*temporary](err); !ok || try == 5 {
			return err
		}
		var asked time.Duration
		when := ""
		if b, ok := errors.AsType[*busy](err); ok && b.wait > 0 {
			asked = min(b.wait, longestWait*c.pause)
			when = " in " + asked.Round(time.Second).String()
		}
		fmt.Fprintf(c.notice, "%v; trying again%s\n", err, when)
		if (backoff.Doubling{First: c.pause, Longest: longestWait * c.pause}).Wait(ctx, try-1, asked) != nil {
			return context.Cause(ctx)
		}
	}
}

// busy is the answer of a hub that has too much to do, with the wait that it asks for or 0.
type busy struct {
	error
	wait time.Duration
}

// temporary marks an error after which the same request can succeed.
type temporary struct{ error }

func (t *temporary) Unwrap() error { return t.error }
