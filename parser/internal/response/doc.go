// Package response reads the `response_template` of a tokenizer, and divides a reply into the regions that it describes.
// `parse_response` in transformers 5.27 defines the format and its meaning.
//
// # Invariants
//
//  1. [Load] lists what is allowed. Any other key, field or kind of content is refused by its name.
//  2. [Template.Regions] takes time in proportion to the length of the reply.
//
// Package parser turns the regions into a message.
package response
