package harness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// Call sends a request, and reads the JSON of the answer into result unless that is nil.
func Call(client *http.Client, req *http.Request, result any) error {
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(resp.Body)
	err = errors.Join(err, resp.Body.Close())
	switch {
	case err != nil:
		return fmt.Errorf("read %s: %w", req.URL, err)
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("%s answered %s: %.200s", req.URL, resp.Status, body)
	case result == nil:
		return nil
	}
	return json.Unmarshal(body, result)
}

// Get is [Call] for one GET request to a server on this machine. It uses no proxy and keeps no connection.
func Get(ctx context.Context, url string, result any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	req.Close = true
	return Call(&http.Client{Transport: &http.Transport{}}, req, result)
}
