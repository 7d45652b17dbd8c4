package hub

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"focus/internal/client/weightfiles"
	"focus/internal/fault/backoff"
	"focus/internal/text/lazyregexp"
)

const tokenizerFile = "tokenizer.json"

// smallFiles are the files that the packages tokenizer, render and vllm read.
var smallFiles = lazyregexp.New(`^(tokenizer\.json|tokenizer_config\.json|chat_template\.jinja|chat_template\.json|` +
	`additional_chat_templates/\w[\w.-]*\.jinja|config\.json|generation_config\.json)$`)

// folder returns the folder of a model with all small files. Unless accept is nil, it has the weights too.
func (c *client) folder(ctx context.Context, n name, accept checker) (string, error) {
	r := c.repo(n)
	commit := r.commit(n.revision)
	complete := func(commit string) bool {
		isAdapter := r.has(commit, weightfiles.AdapterConfig, weightfiles.AdapterWeights)
		return isAdapter || r.has(commit, tokenizerFile) && (accept == nil || r.hasWeights(commit))
	}
	names := r.names(commit)
	if names == nil {
		found, all, err := c.list(ctx, n, cmp.Or(commit, n.revision))
		if err != nil && commit != "" && complete(commit) {
			// Python has filled the cache, and only the hub knows whether the model has more files.
			c.warnOfCache(n, "model", err)
			return accept.checked(r.snapshot(commit))
		}
		if _, ok := errors.AsType[*temporary](err); ok {
			err = fmt.Errorf("no model of this name is in the cache or can be downloaded: %w; HF_ENDPOINT can name another hub", err)
		}
		if err != nil {
			return "", fmt.Errorf("there is no folder %s, and %w%s", n.repo, err, similar(n.repo))
		}
		// A complete cache can be read-only.
		if err := r.remember(n.revision, found, all); err != nil && !complete(found) {
			return "", c.unwritable(err)
		}
		commit, names = found, all
	}
	if !slices.Contains(names, tokenizerFile) && !isAdapter(names) {
		return "", fmt.Errorf("%s has no %s, and focus reads no other tokenizer. In Python, AutoTokenizer.from_pretrained(%q).save_pretrained(FOLDER) can write one; then name that folder",
			n.repo, tokenizerFile, n.repo)
	}
	small := slices.DeleteFunc(slices.Clone(names), func(f string) bool { return !smallFiles.MatchString(f) })
	if isAdapter(names) {
		small = append(small, weightfiles.AdapterConfig)
	}
	if err := c.downloadAbsent(ctx, n, commit, small...); err != nil {
		return "", err
	}
	folder, err := accept.checked(r.snapshot(commit))
	if err != nil || accept == nil {
		return folder, err
	}
	return folder, c.downloadWeights(ctx, n, commit, names)
}

// isAdapter reports whether a repository with files of these names has an adapter, and no whole model.
func isAdapter(names []string) bool {
	has := func(name string) bool { return slices.Contains(names, name) }
	return has(weightfiles.AdapterConfig) && has(weightfiles.AdapterWeights) && !has(weightfiles.Single) && !has(weightfiles.Index)
}

// downloadWeights gets the weights of a model that has files of these names.
func (c *client) downloadWeights(ctx context.Context, n name, commit string, names []string) error {
	if isAdapter(names) {
		return c.downloadAbsent(ctx, n, commit, weightfiles.AdapterWeights)
	}
	if slices.Contains(names, weightfiles.Single) {
		return c.downloadAbsent(ctx, n, commit, weightfiles.Single)
	}
	if !slices.Contains(names, weightfiles.Index) {
		return fmt.Errorf("%s has no %s and no index of such files, and focus reads no other weights. In Python, save_pretrained(FOLDER) can write them; then name that folder",
			n.repo, weightfiles.Single)
	}
	if err := c.downloadAbsent(ctx, n, commit, weightfiles.Index); err != nil {
		return err
	}
	files, err := weightfiles.Indexed(os.DirFS(c.repo(n).snapshot(commit)))
	if err != nil {
		return err
	}
	for _, f := range files {
		if !slices.Contains(names, f) {
			return fmt.Errorf("%s names %q, which %s does not have", weightfiles.Index, f, n.repo)
		}
	}
	return c.downloadAbsent(ctx, n, commit, files...)
}

func (c *client) downloadAbsent(ctx context.Context, n name, commit string, files ...string) error {
	absent := slices.DeleteFunc(slices.Clone(files), func(f string) bool { return c.repo(n).has(commit, f) })
	if len(absent) > 0 && !c.offline {
		fmt.Fprintf(c.notice, "downloading %s from %s: %s\n", n.repo, c.host, strings.Join(absent, ", "))
	}
	for _, f := range absent {
		if err := c.download(ctx, n, commit, f); err != nil {
			return fmt.Errorf("%s: %w", f, err)
		}
	}
	return nil
}

func (r repo) hasWeights(commit string) bool {
	files, err := weightfiles.In(os.DirFS(r.snapshot(commit)))
	return err == nil && r.has(commit, files...)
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
