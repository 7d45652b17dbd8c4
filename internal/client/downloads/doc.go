// Package downloads is the caching proxy through which a sandbox reads from the web, over HTTP and HTTPS.
//
//  1. An answer is fetched once, also by processes that share the folder, and stays until the cache is full.
//     A client gets it only when it is complete. An error that can pass, such as status 503, is never kept.
//  2. The key of an answer has all that the site gets of the request. So no client can change what another gets.
//  3. It only reads: GET, HEAD and the POST of `git fetch`. It sends no cookie and no credentials.
//  4. It connects to no private, loopback or link-local address, except for the proxy of the environment,
//     which resolves names itself. A client follows redirects, so each step is checked.
//  5. The key of its certificate authority stays in the folder of the cache.
//  6. A [Report] has each request that got no answer or an error, with the cause. The caller decides who is to blame.
//  7. A client gets newer files by asking for a later [Edition]. That changes nothing for other clients.
//
// A proxy for one client:
//
//	cache, err := downloads.Open(downloads.Config{Dir: dir, MaxBytes: 1 << 30})
//	defer cache.Close()
//	proxy := downloads.Serve(cache, listener, downloads.Client{})
//	// A program runs with https_proxy, and trusts cache.Authority().
//	report := proxy.Close()
//
// It never asks whether a file has changed, and ignores Cache-Control.
//
// Each cache has its own certificate authority, which only sandboxes trust.
//
// A terminal task asks for a later edition if its check fails with old files. Without a reference solution, it asks
// at its first check with this cache. If the new files do not help, it gets no newer ones for a day. Files above
// 100 MB are usually kept.
package downloads
