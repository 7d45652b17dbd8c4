package picture

import (
	"bytes"
	"encoding/binary"
	"image/gif"
	"regexp"
)

// metadata is what a file says beside its pixels.
type metadata struct {
	// rewrite says that decoders may disagree about the file, or that some do not know its format.
	rewrite bool
	// orientation is the EXIF orientation, from 1 (upright) to 8. Other values mean upright too.
	orientation int
}

func readMetadata(format string, data []byte) metadata {
	var m metadata
	var exif, xmp []byte
	switch format {
	case "PNG":
		exif, xmp, m.rewrite = pngChunks(data)
	case "JPEG":
		exif, xmp = jpegSegments(data)
	case "WebP":
		exif, xmp = webpChunks(data)
	case "GIF":
		m.rewrite = animatedGIF(data)
	case "TIFF":
		exif = data
		m.rewrite = true
	default:
		m.rewrite = true
	}
	m.orientation = tiffTag(exif, tagOrientation)
	// Pillow, which both servers use, reads XMP only if EXIF has no orientation.
	if found := xmpOrientation.FindSubmatch(xmp); found != nil && m.orientation == 0 {
		m.orientation = int(found[1][0] - '0')
	}
	m.rewrite = m.rewrite || m.orientation > 1
	return m
}

var xmpOrientation = regexp.MustCompile(`tiff:Orientation(?:="|>)([0-9])`)

// pngChunks also reports whether the file is animated, has 16 bits, or has metadata that is not read here.
func pngChunks(data []byte) (exif, xmp []byte, rewrite bool) {
	for rest := data[8:]; len(rest) >= 12; {
		size := int64(binary.BigEndian.Uint32(rest))
		if size > int64(len(rest)-12) {
			break
		}
		kind, body := string(rest[4:8]), rest[8:8+size]
		rest = rest[12+size:]
		switch kind {
		case "IHDR":
			rewrite = rewrite || len(body) > 8 && body[8] == 16
		case "acTL":
			rewrite = true
		case "eXIf":
			exif = body
		case "tEXt", "zTXt", "iTXt":
			// These texts can be compressed, and can hide an orientation. A file without them is unambiguous.
			key, _, _ := bytes.Cut(body, []byte{0})
			switch string(key) {
			case "XML:com.adobe.xmp":
				xmp = body
				rewrite = rewrite || !bytes.Contains(body, []byte("xmpmeta"))
			case "exif", "Raw profile type exif":
				rewrite = true
			}
		}
	}
	return exif, xmp, rewrite
}

func jpegSegments(data []byte) (exif, xmp []byte) {
	const app1, startOfScan = 0xe1, 0xda
	for rest := data[2:]; len(rest) >= 4; {
		// Decoders skip stray bytes and padding between segments.
		if rest[0] != 0xff || rest[1] == 0xff || rest[1] == 0 {
			rest = rest[1:]
			continue
		}
		kind, end := rest[1], 2+int(binary.BigEndian.Uint16(rest[2:]))
		if kind == startOfScan || end < 4 || end > len(rest) {
			break
		}
		body := rest[4:end]
		rest = rest[end:]
		switch {
		case kind == app1 && exif == nil && bytes.HasPrefix(body, []byte(exifHead)):
			exif = body
		case kind == app1 && bytes.HasPrefix(body, []byte("http://ns.adobe.com/xap/1.0/\x00")):
			xmp = body
		}
	}
	return exif, xmp
}

func webpChunks(data []byte) (exif, xmp []byte) {
	for rest := data[12:]; len(rest) >= 8; {
		size := int64(binary.LittleEndian.Uint32(rest[4:]))
		if size > int64(len(rest)-8) {
			break
		}
		switch body := rest[8 : 8+size]; string(rest[:4]) {
		case "EXIF":
			exif = body
		case "XMP ":
			xmp = body
		}
		rest = rest[min(8+size+size%2, int64(len(rest))):]
	}
	return exif, xmp
}

// animatedGIF reports whether a GIF is anything but one frame that fills the screen. It decodes no frame.
func animatedGIF(data []byte) bool {
	const extension, frame, headSize, descriptorSize = 0x21, 0x2c, 13, 10
	paletteSize := func(flags byte) int { return int(flags>>7) * 3 << (1 + flags&7) }
	screen, err := gif.DecodeConfig(bytes.NewReader(data))
	if err != nil {
		return true
	}
	frames := 0
	for at := headSize + paletteSize(data[10]); at+descriptorSize < len(data); at++ {
		switch data[at] {
		case extension:
			at += 2
		case frame:
			frames++
			width, height := binary.LittleEndian.Uint16(data[at+5:]), binary.LittleEndian.Uint16(data[at+7:])
			if int(width) != screen.Width || int(height) != screen.Height {
				return true
			}
			at += descriptorSize + paletteSize(data[at+9]) + 1
		default:
			return frames != 1
		}
		// Blocks of data follow, each after its length. An empty one ends them.
		for at < len(data) && data[at] != 0 {
			at += 1 + int(data[at])
		}
	}
	return frames != 1
}

const exifHead = "Exif\x00\x00"

// tiffTag returns the number that a tag has in the first directory of EXIF or TIFF data, or 0.
func tiffTag(data []byte, tag uint16) int {
	const entrySize, long = 12, 4
	data = bytes.TrimPrefix(data, []byte(exifHead))
	if len(data) < 8 {
		return 0
	}
	var order binary.ByteOrder = binary.BigEndian
	if data[0] == 'I' {
		order = binary.LittleEndian
	}
	directory := int64(order.Uint32(data[4:]))
	if directory+2 > int64(len(data)) {
		return 0
	}
	entries := data[directory+2:]
	for i := range min(int(order.Uint16(data[directory:])), len(entries)/entrySize) {
		entry := entries[i*entrySize:]
		if order.Uint16(entry) != tag {
			continue
		}
		if order.Uint16(entry[2:]) == long {
			return int(order.Uint32(entry[8:]))
		}
		return int(order.Uint16(entry[8:]))
	}
	return 0
}
