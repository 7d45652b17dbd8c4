package view

import (
	"bytes"
	"cmp"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
)

// Config says what is shown and who may see it.
type Config struct {
	// Runs are the folders of runs, or folders that have runs in them. A folder may still be empty if a job is about
	// to start.
	Runs []string
	// Key must be in the first address that a browser opens; empty: everybody who reaches the server may
	// read it. See [NewKey].
	Key string
	// HostName is a name, other than localhost, that browsers may use for this server.
	HostName string
	// Tokenizer returns the tokenizer with a hash, or nil if it is not known. Then messages are shown, and
	// no tokens.
	Tokenizer func(sha256 string) Tokenizer
}

// Server is the handler of all pages.
type Server struct {
	http.Handler
	cfg Config
	catalog
	// indexers is that of each [run].
	indexers chan struct{}
	// counters has an element for each run whose row of the list is being counted.
	counters  chan struct{}
	addresses addresses
	// evaluations has the runs that the evaluations of a training lead to.
	evaluations evaluationRuns
	searches    searches
	// closing is closed to end the streams of events.
	closing chan struct{}
	// streams has a reader for each open stream of events.
	streams sync.RWMutex
}

// New returns a server. Close it after the last request.
func New(cfg Config) (*Server, error) {
	s := &Server{cfg: cfg, closing: make(chan struct{})}
	var errs []error
	for _, dir := range cfg.Runs {
		if info, err := os.Stat(dir); err != nil {
			errs = append(errs, err)
		} else if !info.IsDir() {
			errs = append(errs, fmt.Errorf("%s is not the folder of a run", dir))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	s.indexers = make(chan struct{}, maxIndexers)
	s.counters = make(chan struct{}, maxCounters)
	s.roots, s.makeRun = cfg.Runs, s.newRun
	s.named()
	s.Handler = s.guard(http.HandlerFunc(s.route))
	return s, nil
}

// maxIndexers is the most shards that are read at once. A folder can have hundreds of runs.
const maxIndexers = 4

func (s *Server) newRun() *run { return &run{tok: s.cfg.Tokenizer, indexers: s.indexers} }

// Close waits until no run is read any more.
func (s *Server) Close() {
	for _, r := range slices.Concat(s.endSearches(), s.evaluations.all()) {
		r.close()
	}
}

//go:embed assets
var assets embed.FS

var templates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(functions).ParseFS(assets, "assets/*.html"))
})

// asked is a request for a page of a run.
type asked struct {
	*http.Request
	target
	// Rest is the path after the name of the run.
	Rest string
}

// route finds the page of an address.
func (s *Server) route(w http.ResponseWriter, r *http.Request) {
	first, rest, slash := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	switch {
	case first == "":
		s.list(w, r)
	case !slash && (first == "view.css" || first == "view.js" || first == "find.js" || first == "live.js"):
		w.Header().Set("Cache-Control", "no-cache")
		http.ServeFileFS(w, r, assets, "assets/"+first)
	case !slash && first == "events":
		s.events(w, r)
	case !slash && first == "metrics":
		s.metrics(w, r)
	case first == "compare":
		s.compare(w, r, rest)
	default:
		t, err := s.open(first)
		if err != nil {
			s.refuse(w, r, http.StatusNotFound, err)
			return
		}
		if !slash {
			w.Header().Set("Location", first+"/")
			w.WriteHeader(http.StatusMovedPermanently)
			return
		}
		t.snapshot = t.forQuery(r.URL.Query().Get("q"))
		s.runPages(w, &asked{r, t, rest})
	}
}

func (s *Server) runPages(w http.ResponseWriter, a *asked) {
	kind, id, _ := strings.Cut(a.Rest, "/")
	page := map[string]func(http.ResponseWriter, *asked, string){
		"": s.runPage, "rollout": s.rolloutPage, "tree": s.treePage, "text": s.textPart, "raw": s.raw, "picture": s.pictureFile,
	}[kind]
	if page == nil || (id == "") != (kind == "") {
		s.refuse(w, a.Request, http.StatusNotFound, fmt.Errorf("there is no page %q", a.Rest))
		return
	}
	page(w, a, id)
}

// page is what every page needs.
type page struct {
	// Root is the way from this page to the list of runs, and Base that to the page of the run.
	Root, Base string
	Title      string
	Run        *snapshot
	R          string
	// Evaluation is set on the pages of an evaluation, and TrainingName then names its training.
	Evaluation   *evaluation
	TrainingName string
	// Several says that the server shows more than one run.
	Several bool
	// Refresh makes the browser ask for the page again. Only a comparison sets it, while it waits for an index.
	Refresh bool
}

func (s *Server) page(a *asked, title string) page {
	deep := strings.Count(a.Rest, "/")
	up := strings.Repeat("../", deep)
	return page{
		Root: "../" + up, Base: cmp.Or(up, "./"), Title: title, Run: a.snapshot, R: a.R, Several: len(s.shown()) > 1,
		Evaluation: a.Evaluation, TrainingName: a.TrainingName(),
	}
}

// render writes a page.
func (s *Server) render(w http.ResponseWriter, name string, data any) {
	var b bytes.Buffer
	if err := templates().ExecuteTemplate(&b, name, data); err != nil {
		http.Error(w, fmt.Sprintf("page %s: %v", name, err), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	// Nobody can read the answer if the browser has gone.
	_, _ = w.Write(b.Bytes())
}

// refuse says what went wrong, on a page with a way back.
func (s *Server) refuse(w http.ResponseWriter, r *http.Request, status int, err error) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_ = templates().ExecuteTemplate(w, "trouble", struct {
		page
		Why string
	}{page{Root: "./" + strings.Repeat("../", strings.Count(r.URL.Path, "/")-1), Title: "This page cannot be shown"}, err.Error()})
}
