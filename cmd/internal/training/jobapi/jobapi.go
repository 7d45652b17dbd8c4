// Package jobapi is the HTTP interface of a job that serves a trainer.
// docs/reference/formats.md describes its routes.
package jobapi

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"

	"focus/cmd/internal/program"
	"focus/cmd/internal/training"
	"focus/internal/batch/engine"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/policy"
	"focus/rollout"
)

// maxRequest is the most bytes of a request.
const maxRequest = 1 << 30

// Evaluation asks for the play of held-out tasks. Its fields are the flags of focus eval, and rows
// in place of a file.
type Evaluation struct {
	Rows []json.RawMessage `json:"rows"`
	// Source names the one source of a mixture that is played. The rows and `tasks` in Set are then its own.
	Source   string   `json:"source"`
	Set      []string `json:"set"`
	Count    int      `json:"count"`
	Rollouts int      `json:"rollouts"`
	Above    *float64 `json:"above"`
	// Call is 0, or a number that the origins of the rows get.
	Call uint `json:"call"`
}

// Server serves a session.
type Server struct {
	Session *training.Session
	// Rollouts has the rollouts that the job hands out. It can be nil.
	Rollouts *program.RolloutQueue
	// Key is the bearer token of every request.
	Key string
	// Evaluate plays held-out tasks with a policy, and returns a report.
	Evaluate func(context.Context, policy.Policy, Evaluation) (any, error)
	// Close ends the job and its process, because the training is done.
	Close func()
	// KeepWorkers lets the workers wait for another job after the end of this one.
	KeepWorkers func()
}

type (
	none         struct{}
	batchRequest struct {
		Groups int `json:"groups"`
	}
	playRequest struct {
		Rows   []json.RawMessage `json:"rows"`
		Source string            `json:"source"`
		Call   uint              `json:"call"`
	}
	warningRequest struct {
		Code string `json:"code"`
		Text string `json:"text"`
	}
	weightsRequest struct {
		Path    string                `json:"path"`
		Version rollout.PolicyVersion `json:"version"`
	}
	stepReply struct {
		Metrics map[string]float64 `json:"metrics"`
	}
	warningReply struct {
		Action notice.Action `json:"action"`
	}
	warningsReply struct {
		Notices []notice.Warning `json:"notices"`
	}
	errorReply struct {
		Error string `json:"error"`
		// NoScore says that the job has stopped because the user's reward or environment gave no score.
		NoScore bool `json:"no_score,omitempty"`
	}
)

// Handler returns the routes.
func (s Server) Handler() http.Handler {
	m := http.NewServeMux()
	job := s.Session
	route(m, "GET /v1/job", func(ctx context.Context, _ none) (any, error) { return job.Describe(ctx) })
	route(m, "GET /v1/warnings", func(ctx context.Context, _ none) (any, error) {
		all, err := job.Warnings(ctx)
		return warningsReply{Notices: append([]notice.Warning{}, notice.WithoutSubjects(all)...)}, err
	})
	route(m, "POST /v1/warnings", func(ctx context.Context, r warningRequest) (any, error) {
		action, err := job.Warn(ctx, r.Code, r.Text)
		return warningReply{Action: action}, err
	})
	route(m, "DELETE /v1/job", func(context.Context, none) (any, error) {
		s.Close()
		return none{}, nil
	})
	route(m, "POST /v1/workers/keep", func(context.Context, none) (any, error) {
		s.KeepWorkers()
		return none{}, nil
	})
	var batches receipts
	m.HandleFunc("POST /v1/batch", func(w http.ResponseWriter, r *http.Request) {
		handler(func(ctx context.Context, b batchRequest) (any, error) {
			return batches.of(r).fill(ctx, func(ctx context.Context) (*training.Batch, error) { return job.Batch(ctx, b.Groups) })
		})(w, r)
	})
	m.HandleFunc("DELETE /v1/batch", func(w http.ResponseWriter, r *http.Request) {
		batches.of(r).giveBack()
		_ = send(w, http.StatusOK, none{}) // it can always be encoded
	})
	m.HandleFunc("GET /v1/pictures/{sha256}", s.sendPicture)
	route(m, "POST /v1/play", func(ctx context.Context, r playRequest) (any, error) { return job.Play(ctx, r.Source, r.Rows, r.Call) })
	for _, path := range []string{"POST /v1/play/across-updates", "POST /v1/play/group"} {
		route(m, path, func(ctx context.Context, r playRequest) (any, error) {
			return job.PlayAcrossUpdates(ctx, r.Source, r.Rows, r.Call)
		})
	}
	route(m, "POST /v1/play/check", func(ctx context.Context, r playRequest) (any, error) {
		return struct{}{}, job.CheckRows(ctx, r.Source, r.Rows, r.Call)
	})
	route(m, "POST /v1/steps", func(ctx context.Context, r training.Trained) (any, error) {
		metrics, err := job.RecordStep(ctx, r)
		return stepReply{Metrics: metrics}, err
	})
	route(m, "POST /v1/evaluate", func(ctx context.Context, r Evaluation) (report any, err error) {
		err = job.WithPolicy(ctx, func(p policy.Policy) error {
			report, err = s.Evaluate(ctx, p, r)
			return err
		})
		return report, err
	})
	if s.Rollouts != nil {
		route(m, "POST /v1/rollouts", func(ctx context.Context, _ none) (any, error) { return job.HandOut(ctx, s.Rollouts) })
		route(m, "POST /v1/rollouts/end", func(_ context.Context, r program.Ending) (any, error) {
			return none{}, s.Rollouts.End(r)
		})
	}
	route(m, "POST /v1/weights", func(ctx context.Context, r weightsRequest) (any, error) {
		return none{}, job.UpdateWeights(ctx, r.Path, r.Version)
	})
	route(m, "POST /v1/pause", func(ctx context.Context, _ none) (any, error) { return none{}, job.Pause(ctx) })
	route(m, "POST /v1/resume", func(_ context.Context, r training.Moved) (any, error) { return none{}, job.Resume(r) })
	route(m, "GET /v1/state", func(context.Context, none) (any, error) { return job.State() })
	route(m, "PUT /v1/state", func(ctx context.Context, r training.State) (any, error) { return none{}, job.Restore(ctx, r) })
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte("Bearer "+s.Key)) != 1 {
			refuse(w, r, http.StatusUnauthorized, errors.New("the key is not that of the job"))
			return
		}
		m.ServeHTTP(w, r)
	})
}

func route[R any](m *http.ServeMux, pattern string, serve func(context.Context, R) (any, error)) {
	m.Handle(pattern, handler(serve))
}

func handler[R any](serve func(context.Context, R) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var request R
		if err := decode(r, maxRequest, &request); err != nil {
			refuse(w, r, http.StatusBadRequest, fmt.Errorf("read the request (JSON, at most 1 GiB): %w", err))
			return
		}
		answer, err := serve(r.Context(), request)
		if batch, isBatch := answer.(*training.Batch); isBatch && err == nil {
			batch.TasksOnce = r.Header.Get(training.LargeColumnsHeader) == "once"
		}
		if err == nil {
			err = send(w, http.StatusOK, answer)
		}
		switch {
		case errors.Is(err, training.ErrEnded):
			refuse(w, r, http.StatusServiceUnavailable, err)
		case errors.Is(err, training.ErrNoTasksLeft):
			refuse(w, r, http.StatusGone, err)
		case err != nil:
			refuse(w, r, http.StatusUnprocessableEntity, err)
		}
	}
}

func refuse(w http.ResponseWriter, r *http.Request, status int, err error) {
	_ = send(w, status, errorReply{Error: secret.Of(r.Context()).Scrub(err.Error()), NoScore: engine.IsBroken(err)}) // a text can always be encoded
}

// send answers with Arrow or JSON. After an error nothing was sent.
func send(w http.ResponseWriter, status int, answer any) (err error) {
	parts := [][]byte{nil}
	kind := "application/json"
	batch, isBatch := answer.(*training.Batch)
	if isBatch {
		kind = "application/vnd.apache.arrow.stream"
		parts, err = batch.Stream()
	} else {
		parts[0], err = json.Marshal(answer)
	}
	if err != nil && isBatch {
		batch.Lost()
	}
	if err != nil {
		return err
	}
	size := 0
	for _, p := range parts {
		size += len(p)
	}
	w.Header().Set("Content-Type", kind)
	w.Header().Set("Content-Length", strconv.Itoa(size))
	w.WriteHeader(status)
	_, writeErr := (*net.Buffers)(&parts).WriteTo(w)
	if writeErr != nil && isBatch {
		// The trainer cannot have read the whole batch, so its tasks must not count as delivered.
		batch.Lost()
	}
	return nil
}
