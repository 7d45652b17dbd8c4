// Package teacher lets a second model score the rows of a finished group.
//
//  1. The teacher reads the ids of the row itself, so both models must have the same vocabulary.
//  2. A turn is scored once, however many rows have it. A row needs at most one request, and one more for each
//     observation with pictures.
//  3. Each answer is logged under the teacher's name, its weights, and all ids and pictures that it read.
//  4. A hint changes only what the teacher reads. It stands at the end of the user's message with the
//     task. A fold is scored without it, or the model would learn to write notes about what it cannot know.
//  5. With a weight w, w·(teacher's logprob − policy's logprob) is added to the advantage of each sampled
//     token. Its mean is the negative reverse KL divergence (arXiv 2306.13649).
//  6. The teacher sees the pictures of a row. One that makes other ids of them is refused.
package teacher
