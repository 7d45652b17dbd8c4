package jobapi

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func TestARequestAboveTheLimitIsRefusedUnread(t *testing.T) {
	r := httptest.NewRequest(http.MethodPost, "/v1/play", iotest.ErrReader(errors.New("the body was read")))
	r.ContentLength = maxRequest + 1
	r.Header.Set("Authorization", "Bearer key")
	w := httptest.NewRecorder()
	Server{Key: "key"}.Handler().ServeHTTP(w, r)
	require.Equal(t, http.StatusBadRequest, w.Code)
	require.Contains(t, w.Body.String(), "it has 1073741825 bytes")
}

func TestABodyOfUnknownLengthIsCounted(t *testing.T) {
	source := strings.Repeat("a", pieceSize)
	text := `{"source": "` + source + `"}`
	read := func(limit int) (got playRequest, err error) {
		r := httptest.NewRequest(http.MethodPost, "/", io.MultiReader(strings.NewReader(text)))
		require.Negative(t, r.ContentLength)
		err = decode(r, int64(limit), &got)
		return got, err
	}
	got, err := read(len(text))
	require.NoError(t, err)
	require.Equal(t, source, got.Source)
	_, err = read(len(text) - 1)
	require.ErrorContains(t, err, "fewer rows")
}
