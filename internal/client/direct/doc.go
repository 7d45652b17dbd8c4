// Package direct is an HTTP/1.1 transport for many thousands of requests that wait for an inference
// server. Package net/http writes and parses the messages; this package only keeps the connections.
// [net/http.Transport] has two goroutines and two buffers for each of them, which is more than all the
// rest of a rollout.
//
//  1. A request runs in the goroutine of its caller, and is sent in one write. Its reply is read
//     when that write has ended or failed.
//  2. A request that waits holds a buffer of 1 KiB, and its body is closed.
//  3. The end of a request's context closes its connection. That is how a server learns to stop.
//  4. A connection is used again only after a whole reply, and only if nothing has arrived since.
//  5. Only a GET is sent twice: on a new connection, if it got no reply on a used one.
//
// It speaks TLS. It has no HTTP/2 and no compression, and ignores the proxy of the environment, which
// on a cluster is the way out. Other clients use service.Transport.
package direct
