package nemogym

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/cookiejar"
	"net/url"

	"focus/internal/fault/secret"
)

// lease names a session that is open on a server.
type lease struct {
	URL string `json:"url"`
	// Cookies have the id of the session.
	Cookies map[string]string `json:"cookies"`
}

// lease returns what ends the session from another process.
func (s *session) lease() []byte {
	at, err := url.Parse(s.url)
	if err != nil {
		return nil // its requests have failed already
	}
	l := lease{secret.URL(s.url), map[string]string{}}
	for _, c := range s.http.Jar.Cookies(at) {
		l.Cookies[c.Name] = c.Value
	}
	b, err := json.Marshal(l)
	if err != nil {
		panic(err) // texts can always be written
	}
	return b
}

// end ends a session that another process opened.
func (p *protocol) end(_ context.Context, b []byte) error {
	var l lease
	if err := json.Unmarshal(b, &l); err != nil {
		return err
	}
	l.URL = secret.Restored(l.URL, p.cfg.URL)
	at, err := url.Parse(l.URL)
	if err != nil {
		return err
	}
	jar, err := cookiejar.New(nil)
	if err != nil {
		return err
	}
	var cookies []*http.Cookie
	for name, value := range l.Cookies {
		cookies = append(cookies, &http.Cookie{Name: name, Value: value})
	}
	jar.SetCookies(at, cookies)
	s := &session{url: l.URL, http: &http.Client{Transport: p.http.Transport, Jar: jar}, closes: true}
	return s.close()
}
