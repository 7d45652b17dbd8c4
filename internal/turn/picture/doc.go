// Package picture takes in the pictures of users, and stores them by their hash.
//
// Invariants:
//
//  1. Every picture enters through [New]. Its limits are checked before a pixel is decoded, and a file that
//     does not decode to its end is refused.
//  2. Servers and trainers disagree about transparency, rotation by EXIF or XMP, animations and 16 bits.
//     Such a file becomes an 8-bit PNG: its first frame, upright, on white. Other PNG, JPEG, GIF and WebP
//     files keep their bytes. So a picture that enters again stays the same. The pixels of the PNG are
//     Pillow's, except that JPEG decoders round in other ways, and that Pillow clips 16 bits of grey to white.
//  3. The hash covers the bytes that are sent and stored.
//  4. A [Store] has a file on its disk before Put returns, so a row or a log may name it afterwards.
//  5. Bytes that are read from a disk are checked against their hash. Put replaces a file that fails this check.
//  6. Only [Store.DeleteBefore] deletes a file, and never while a picture in memory reads it from that Store.
//
// A picture from a tool:
//
//	p, err := picture.New(screenshot)
//	if err != nil {
//		return fmt.Errorf("tool %s: %w", name, err)
//	}
//	result := rollout.ToolResult(call, "The page:").WithPicture(p)
//	…
//	err = picture.NewStore(runFolder).Offload(p) // the bytes leave the memory
//
// The package does not resize. The server does that, as the model's processor says.
package picture
