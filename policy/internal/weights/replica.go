package weights

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidwall/gjson"

	"focus/internal/client/service"
	"focus/policy"
	"focus/policy/internal/checkpoint"
	"focus/policy/internal/dialect"
)

// replica is one server during an update.
type replica struct {
	update *Update
	conn   *dialect.Conn
	// routed says that the server is a worker behind a router.
	routed bool
	// listed is the address under which the job lists the server or its router. label is the server's name for the new
	// weights.
	listed string
	label  Label
	// owner is the server's name for itself, such as vllm. model is the name of the model in the requests that check
	// the weights.
	owner, model string
	oldVersion   string
	// root is the folder or the name of the model that the server was started with. served is that model, or nil if
	// focus cannot read it.
	root   string
	served *checkpoint.Checkpoint
	// servesAdapter says that the job samples from a LoRA adapter.
	servesAdapter bool
	// wasPaused says that the server was paused before the update, and maySleep that it may have given its GPU memory
	// back.
	wasPaused, maySleep bool
	// loadTook is the time in which the server has answered the request for the load.
	loadTook time.Duration
	// last has the server's checksums and logprobs after the previous update.
	last observation
	// sumsBefore and sumsAfter are the server's checksums before and after the update. They are nil if they are not
	// known.
	sumsBefore, sumsAfter []checksums
	// ranks has one entry for each copy of the weights that is checked.
	ranks []*rank
	// err is the error of the first step of the update that failed on this server.
	err error
}

// replicas returns the servers to update. A router's address is replaced by its workers, and no server is listed twice.
func (u *Update) replicas(ctx context.Context) (all []*replica) {
	found := make([][]*replica, len(u.Servers))
	var asking sync.WaitGroup
	for i, conn := range u.Servers {
		label := Label{Name: string(u.Version)}
		if u.OnLoaded != nil {
			label.Mark = NewMark()
			label.Trained = true
		}
		asking.Go(func() { found[i] = (&replica{update: u, conn: conn, listed: conn.Name, label: label}).workers(ctx) })
	}
	asking.Wait()
	for _, r := range slices.Concat(found...) {
		if !slices.ContainsFunc(all, func(known *replica) bool { return known.conn.Name == r.conn.Name }) {
			r.last = u.History.servers[r.conn.Name]
			r.sumsBefore = r.last.sums
			u.doubted = u.doubted || r.last.lostUpdate
			all = append(all, r)
		}
	}
	return all
}

// rankSuffix matches the rank at the end of a data-parallel worker's address in a router's list.
var rankSuffix = regexp.MustCompile(`@\d+$`)

// workers returns the servers behind a router, which would pass a request to only one of them.
// Any other server is its own worker.
func (r *replica) workers(ctx context.Context) (all []*replica) {
	list, err := r.get(ctx, "/workers")
	if errors.Is(err, policy.ErrNoServer) {
		r.err = err
	}
	for _, url := range list.Get("workers.#.url").Array() {
		conn, err := r.update.Connect(rankSuffix.ReplaceAllString(url.Str, ""))
		if err != nil {
			r.routed = true
			r.err = fmt.Errorf("a worker of this router: %w", err)
			return []*replica{r}
		}
		all = append(all, &replica{update: r.update, conn: conn, routed: true, listed: r.listed, label: r.label})
	}
	if all == nil {
		return []*replica{r}
	}
	return all
}

// answerLimit is the time limit for a request that costs a server almost nothing.
const answerLimit = 15 * time.Second

type object = map[string]any

func (r *replica) get(ctx context.Context, route string) (gjson.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	return call(ctx, r.conn, route, nil)
}

// post sends a request to a route that changes the server.
func (r *replica) post(ctx context.Context, route string, body object) error {
	if err := r.update.mayChangeServers(); err != nil {
		return err
	}
	_, err := call(ctx, r.conn.WithKey(r.update.AdminKey), route, body)
	return err
}

func (u *Update) mayChangeServers() error {
	if u.Guard == nil {
		return nil
	}
	return u.Guard()
}

var (
	errNoRoute   = errors.New("not found")
	errRefused   = errors.New("refused")
	errKey       = errors.New("key rejected")
	errNotReady  = errors.New("not ready yet")
	errRestarted = errors.New("it has restarted during the update")
)

// call sends a request up to three times if its connection breaks. Every step of an update is safe to repeat.
func call(ctx context.Context, conn *dialect.Conn, route string, body any) (answer gjson.Result, err error) {
	var text []byte
	var e *policy.Error
	for range 3 {
		err = conn.Call(ctx, route, body, &text)
		e, _ = errors.AsType[*policy.Error](err)
		if e == nil || e.Status != 0 {
			break
		}
	}
	answer = gjson.ParseBytes(text)
	if answer.Get("success").Type == gjson.False {
		return answer, fmt.Errorf("%s: %s", route, service.Excerpt(text))
	}
	if e == nil {
		return answer, err
	}
	// Remove the advice about api_key_env from the message, because it would be wrong for the admin key.
	message, _, _ := strings.Cut(strings.TrimPrefix(e.Detail, "key rejected: "), "; set api_key_env")
	err = fmt.Errorf("%s: status %d: %s", route, e.Status, message)
	switch e.Status {
	case 0:
		err = fmt.Errorf("%w: %w", policy.ErrNoServer, e.Err)
	case http.StatusBadRequest:
		err = fmt.Errorf("%w: %w", errRefused, err)
	case http.StatusNotFound:
		err = fmt.Errorf("%w: %w", errNoRoute, err)
	case http.StatusUnauthorized, http.StatusForbidden:
		err = fmt.Errorf("%w: %w", errKey, err)
	case http.StatusServiceUnavailable:
		err = fmt.Errorf("%w: %w", errNotReady, err)
	case http.StatusBadGateway, http.StatusGatewayTimeout:
		err = fmt.Errorf("%w: %w", policy.ErrNoServer, err)
	}
	return answer, err
}
