package hub

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"focus/internal/client/service"
	"focus/internal/fault/notice"
	"focus/internal/text/lazyregexp"
)

// publicHub is the hub without HF_ENDPOINT.
const publicHub = "https://huggingface.co"

// client asks one hub and fills one cache.
type client struct {
	endpoint, cache string
	host            string // of the endpoint, for errors
	// token may be empty. tokenFrom says where the user has written it.
	token, tokenFrom string
	offline          bool
	// whyOffline ends the error about a file that the cache lacks.
	whyOffline string
	notice     io.Writer
	warnings   *notice.Channel
	http       *http.Client
	// pause is the wait before a second try. A request ends when no byte arrives for the time
	// of stall.
	pause, stall time.Duration
}

// fromEnvironment reads the variables that Python's huggingface_hub reads.
func fromEnvironment(progress io.Writer, warnings *notice.Channel) (*client, error) {
	c := &client{
		endpoint: strings.TrimRight(cmp.Or(os.Getenv("HF_ENDPOINT"), publicHub), "/"),
		offline:  isTrue(cmp.Or(os.Getenv("HF_HUB_OFFLINE"), os.Getenv("TRANSFORMERS_OFFLINE"))),
		notice:   progress, warnings: warnings.Or(progress), pause: time.Second, stall: time.Minute,
	}
	c.whyOffline = "HF_HUB_OFFLINE is set: unset it, or name a folder"
	if progress == nil {
		c.notice = io.Discard
	}
	u, err := url.Parse(c.endpoint)
	if err != nil || u.Host == "" {
		return nil, errors.New("HF_ENDPOINT is not an address: write one such as " + publicHub)
	}
	c.host = u.Host
	home, err := expand(cmp.Or(os.Getenv("HF_HOME"), filepath.Join(cmp.Or(os.Getenv("XDG_CACHE_HOME"), "~/.cache"), "huggingface")))
	if err != nil {
		return nil, err
	}
	if c.cache, err = expand(cmp.Or(os.Getenv("HF_HUB_CACHE"), os.Getenv("HUGGINGFACE_HUB_CACHE"), filepath.Join(home, "hub"))); err != nil {
		return nil, err
	}
	if err := c.readToken(home); err != nil {
		return nil, err
	}
	transport := service.Transport(2)
	transport.Proxy = http.ProxyFromEnvironment
	c.http = &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return c, nil
}

func (c *client) readToken(home string) error {
	if isTrue(os.Getenv("HF_HUB_DISABLE_IMPLICIT_TOKEN")) {
		return nil
	}
	for _, variable := range []string{"HF_TOKEN", "HUGGING_FACE_HUB_TOKEN"} {
		if c.token = strings.TrimSpace(os.Getenv(variable)); c.token != "" {
			c.tokenFrom = variable
			return nil
		}
	}
	path, err := expand(cmp.Or(os.Getenv("HF_TOKEN_PATH"), filepath.Join(home, "token")))
	if err != nil {
		return err
	}
	b, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the token of Hugging Face: %w", err)
	}
	c.token, c.tokenFrom = strings.TrimSpace(string(b)), path
	return nil
}

func isTrue(s string) bool {
	return slices.Contains([]string{"1", "ON", "YES", "TRUE"}, strings.ToUpper(s))
}

var variablePattern = lazyregexp.New(`\$(\w+|\{[^}]*\})`)

// expand replaces ~ and variables in a path. As in Python, a variable that is not set stays.
func expand(path string) (string, error) {
	path, err := expandHome(path)
	return variablePattern.ReplaceAllStringFunc(path, func(written string) string {
		if value, ok := os.LookupEnv(strings.Trim(written, "${}")); ok {
			return value
		}
		return written
	}), err
}

// expandHome replaces ~ at the beginning of a path.
func expandHome(path string) (string, error) {
	rest, ok := strings.CutPrefix(path, "~/")
	if !ok {
		return path, nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("find the home folder for %s: %w", path, err)
	}
	return filepath.Join(home, rest), nil
}
