// Package sampler tests whether a server draws its tokens from the distribution that it reports. A server can
// give the right logprob for each token, and still choose the wrong tokens.
//
// There are two tests. [Evidence] reads only the logprobs of replies, so every job can afford it. It finds tokens
// that are far too unlikely. [Examine] sends requests of its own, and compares how often tokens are drawn with their
// probabilities. It also finds tokens that are too likely, as from greedy sampling.
//
//  1. Both tests add up the logarithm of a likelihood ratio, token by token. On a sound server, such a sum ever
//     reaches x with a probability of at most e^-x (Ville's inequality). So a test may end at any time.
//  2. That bound holds for every model and prompt. Tokens need not be independent of those before them.
//  3. A sound server fails less than once in a million jobs or examinations.
//  4. Rounding is no fault. [Examine] allows an error of 5 % in the temperature, and of 10 % in the odds of a rank.
//  5. An examination passes only if it would have noticed greedy sampling.
//
// For example:
//
//	result := sampler.Examine(ctx, server, rollout.DefaultSampling())
//	if result.Fault != "" {
//		return fmt.Errorf("%s: %s", result.Fault, result.Cure)
//	}
//
// The package knows no penalties, because each request of focus switches them off. It does not test that a server
// applies top-p, top-k or min-p.
//
// A token is rare if its probability is below 1 / (1,000 × the size of the vocabulary). So a sound server draws at
// most one rare token in 1,000, whatever the model is.
//
// An examination takes about 3,000 tokens. `focus doctor` makes one at temperature 1 over all tokens, and a second
// with the job's sampling, or at temperature 1.5 if it is given a URL.
package sampler
