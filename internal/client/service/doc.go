// Package service talks to HTTP services of the user that get JSON and answer with numbers:
// value models and rewards.
//
// Invariants:
//
//  1. A key comes from an environment variable. It is in no error and in no file, also
//     if a service repeats it in an answer.
//  2. The proxy settings of the environment are ignored, and redirects are not followed.
//  3. An answer is at most 16 MiB long.
//  4. NaN and infinity are errors, also where a service writes them as Python does, which
//     JSON does not allow.
//
// Example:
//
//	c, err := service.New("http://127.0.0.1:9000/score", "SCORE_KEY", 8)
//	answer, err := c.Post(ctx, map[string]any{"states": states})
//	value, err := service.Number(raw)
//
// The package does not retry, and does not know what is asked.
package service
