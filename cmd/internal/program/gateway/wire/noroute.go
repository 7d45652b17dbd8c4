package wire

import (
	"net/http"
	"slices"
	"strings"
)

// NoRoute returns the error for a route that focus does not have. Its name is the path.
func NoRoute(method, path string) *Error {
	path = printableName(path)
	err := Errorf(NotFound, "focus does not serve %s %s. For embeddings or another model, list its name in player.models. "+
		"If the program does as well without an answer, add %[2]q to player.ignore_fields", printableName(method), path)
	err.Name = path
	return err
}

// apiResources has the first parts of the paths that openai 3.69.1 and anthropic 2.22.0 request with GET, apart from
// /models. A GET with such a part is no probe.
var apiResources = strings.Fields(`agents assistants audio batches chat chatkit compliance containers conversations
	deployment_runs deployments dreams environments evals files fine_tuning live memory_stores messages organization
	organizations projects responses safety sessions skills threads tunnels user_profiles vaults vector_stores videos
	webhook_endpoints webhook_event_types`)

// IsProbe reports whether a request only asks what kind of server this is, as GET /health and GET /api/tags do.
// The real APIs answer such a request with an error too, so a program does without it.
func IsProbe(r *http.Request) bool {
	if r.Method != http.MethodGet {
		return r.Method == http.MethodOptions
	}
	return !slices.ContainsFunc(strings.Split(r.URL.Path, "/"), func(part string) bool { return slices.Contains(apiResources, part) })
}
