package hub

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"focus/internal/text/lazyregexp"
)

// mostSiblings is the length from which huggingface_hub takes the list in the description of a
// repository for cut.
const mostSiblings = 1000

// nextPage matches the address of the next page in the header Link, and has its query.
var nextPage = lazyregexp.New(`<[^>?]*\??([^>]*)>\s*;\s*rel="?next\b`)

// list returns the commit of a revision and the names of all its files.
func (c *client) list(ctx context.Context, n name, revision string) (commit string, names []string, err error) {
	api := "/api/" + n.kind() + "/" + n.repo
	var info struct {
		SHA      string
		Siblings []struct{ RFilename string }
	}
	if _, err := c.getJSON(ctx, n, api+"/revision/"+url.PathEscape(revision), &info); err != nil {
		return "", nil, err
	}
	if !commitPattern.MatchString(info.SHA) {
		return "", nil, c.noHub(nil)
	}
	for _, s := range info.Siblings {
		names = append(names, s.RFilename)
	}
	// The hub cuts this list without a sign. Nothing would show that rows of a data set are missing.
	short := len(names) < mostSiblings
	if short && !n.dataset {
		return info.SHA, names, nil
	}
	all, err := c.tree(ctx, n, api+"/tree/"+info.SHA)
	if _, ok := errors.AsType[*notFound](err); ok && short && all == nil {
		return info.SHA, names, nil // a mirror without this route
	}
	return info.SHA, all, err
}

// tree returns the files on all pages of a list. After an error it returns those so far.
func (c *client) tree(ctx context.Context, n name, path string) (names []string, err error) {
	query := "recursive=true&expand=false"
	asked := map[string]bool{}
	for !asked[query] {
		asked[query] = true
		var page []struct{ Type, Path string }
		header, err := c.getJSON(ctx, n, path+"?"+query, &page)
		if err != nil {
			return names, err
		}
		for _, entry := range page {
			if entry.Type == "file" {
				names = append(names, entry.Path)
			}
		}
		next := nextPage.FindStringSubmatch(fmt.Sprint(header.Values("Link")))
		if next == nil {
			return names, nil
		}
		query = next[1] // mirrors pass on the address of the public hub
	}
	return names, c.noHub(errors.New("the pages of its list of files do not end"))
}

// getJSON asks a busy hub again, but not one that cannot be reached: a machine without a network
// must get its answer quickly.
func (c *client) getJSON(ctx context.Context, n name, path string, into any) (header http.Header, err error) {
	retryErr := c.retry(ctx, func() error {
		header, err = c.getJSONOnce(ctx, n, path, into)
		if _, ok := errors.AsType[*busy](err); ok {
			return err
		}
		return nil
	})
	return header, cmp.Or(retryErr, err)
}

func (c *client) getJSONOnce(ctx context.Context, n name, path string, into any) (http.Header, error) {
	ctx, cancel := context.WithTimeout(ctx, c.stall)
	defer cancel()
	resp, err := c.send(ctx, n, http.MethodGet, path, 0)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(json.NewDecoder(resp.Body).Decode(into), resp.Body.Close()); err != nil {
		return nil, c.noHub(err)
	}
	return resp.Header, nil
}

func (c *client) noHub(cause error) error {
	return errors.Join(fmt.Errorf("%s did not answer as a hub does: check HF_ENDPOINT and your proxy", c.host), cause)
}

// notFound marks the answer of a hub that does not know an address.
type notFound struct{ error }
