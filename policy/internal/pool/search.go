package pool

import "sort"

// lastSearch is the result of a member's last search for the keys of a request. While the caches are full, each
// change of the pool asks all members about the same waiting request, and only one of them has changed.
type lastSearch struct {
	// request is the requestOrder of the conversation, which stands for its task and its keys. 0 is no request.
	request uint64
	result  int
}

// leading returns how many of the n keys of a prompt are known. A key stands for its block and all before it, so
// the known keys come first.
func leading(n int, isKnown func(i int) bool) int {
	// Most members of a large pool have nothing of a prompt.
	if n == 0 || !isKnown(0) {
		return 0
	}
	return sort.Search(n, func(i int) bool { return !isKnown(i) })
}
