// Package requests counts the downloads of sandboxes. A reader of these counts does not have to import the proxy.
package requests

import (
	"maps"
	"slices"
)

// Count has the requests for one host.
type Count struct {
	// Fetched counts the answers that came from the host, and Cached those from the cache.
	Fetched int64 `json:"fetched"`
	Cached  int64 `json:"cached"`
	// Failed counts the requests that got no answer, and Refused those that focus did not pass on.
	Failed  int64 `json:"failed"`
	Refused int64 `json:"refused"`
}

// Counts has the requests by host.
type Counts map[string]Count

// maxHosts bounds [Counts], because a model can invent hosts. Further ones are counted together.
const maxHosts = 200

// Add adds other counts.
func (c *Counts) Add(other Counts) {
	for _, host := range slices.Sorted(maps.Keys(other)) {
		if *c == nil {
			*c = Counts{}
		}
		more := other[host]
		sum, known := (*c)[host]
		if !known && len(*c) >= maxHosts {
			host = "others"
			sum = (*c)[host]
		}
		(*c)[host] = Count{sum.Fetched + more.Fetched, sum.Cached + more.Cached, sum.Failed + more.Failed, sum.Refused + more.Refused}
	}
}
