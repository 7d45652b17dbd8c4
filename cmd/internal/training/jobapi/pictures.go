package jobapi

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"

	"focus/internal/turn/picture"
)

// sendPicture answers with the bytes of a picture that a row names.
func (s Server) sendPicture(w http.ResponseWriter, r *http.Request) {
	hash := r.PathValue("sha256")
	store, err := s.Session.Pictures(r.Context())
	if err != nil {
		refuse(w, r, http.StatusServiceUnavailable, err)
		return
	}
	data, err := store.Read(hash)
	if errors.Is(err, os.ErrNotExist) {
		refuse(w, r, http.StatusNotFound, fmt.Errorf("the run has no image %.80q", hash))
		return
	}
	if err != nil {
		refuse(w, r, http.StatusUnprocessableEntity, err)
		return
	}
	w.Header().Set("Content-Type", picture.MediaType(data))
	w.Header().Set("Content-Length", strconv.Itoa(len(data)))
	_, _ = w.Write(data) // the trainer sees a cut answer, and can ask again
}
