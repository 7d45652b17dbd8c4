// Package chatapi is the client of OpenAI-compatible chat APIs, for the policy and for the judge. It also
// passes on the requests that agent programs send to other models.
//
// Invariants:
//
//  1. There is no default address, and redirects are not followed.
//  2. The key is in no error, also if the server repeats it.
//  3. Time limits count one attempt, and never the wait for a rate limit.
//  4. Every error of a [Client] is an [Error] with a verdict of package blame, unless the caller's context has ended.
//  5. An [Episode] that is too long for a judge loses parts of its observations first, and each gap has a mark.
package chatapi
