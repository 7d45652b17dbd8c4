// Package vectorsha computes SHA-256 faster on processors that have AVX-512 and no SHA instructions, such as
// Skylake and Cascade Lake. There the hashes of shards and rows are the largest cost of a job.
//
// The result is always that of crypto/sha256, which all other processors use. Libraries use AVX-512 only
// for many streams at once, and a shard is one stream.
package vectorsha
