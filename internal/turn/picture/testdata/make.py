"""Writes the test pictures with Pillow, which vLLM, SGLang and the trainers use.

Beside each is NAME.want.png: its first frame, upright and on white, by Pillow's own functions.
A name that begins with `same` must keep its bytes, and one that begins with `unknown` must be refused.
"""

import io
import pathlib
import struct
import zlib

from PIL import Image, ImageDraw, ImageOps, PngImagePlugin

HERE = pathlib.Path(__file__).parent
XMP = b'<x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:Description tiff:Orientation="6"/></x:xmpmeta>'


def ramp() -> Image.Image:
    picture = Image.new("RGB", (24, 16))
    picture.putdata([(10 * x, 15 * y, 128) for y in range(16) for x in range(24)])
    return picture


def stripes() -> Image.Image:
    """Returns pure colours with sharp edges, in a size that is odd."""
    picture = ramp().crop((0, 0, 23, 15))
    for i, colour in enumerate(["white", "black", "red", "lime", "blue"]):
        ImageDraw.Draw(picture).rectangle((4 * i + 1, 3, 4 * i + 3, 9), fill=colour)
    return picture


def turned(orientation: int) -> Image.Exif:
    exif = Image.Exif()
    exif[0x0112] = orientation
    return exif


def save(name: str, picture: Image.Image, **options: object) -> None:
    picture.save(HERE / name, None, **options)
    if not name.startswith(("same", "unknown")):
        expect(name)


def expect(name: str) -> None:
    upright = ImageOps.exif_transpose(Image.open(HERE / name)).convert("RGBA")
    white = Image.new("RGBA", upright.size, "white")
    Image.alpha_composite(white, upright).convert("RGB").save(HERE / f"{name}.want.png")


def save_colour_models(clear: Image.Image) -> None:
    sharp = stripes()
    save("lossy-turned.webp", sharp, exif=turned(6))
    save("lossy-even.webp", sharp.crop((0, 0, 12, 8)), exif=turned(3))
    sharp_clear = sharp.convert("RGBA")
    sharp_clear.putalpha(ImageOps.invert(clear.getchannel("G")).crop((0, 0, 23, 15)))
    save("lossy-clear.webp", sharp_clear)
    save("turned-422.jpg", sharp, exif=turned(6), subsampling=1)
    save("turned-420.jpg", sharp, exif=turned(6), subsampling=2)
    save("turned-cmyk.jpg", sharp.convert("CMYK"), exif=turned(6))
    save("turned-grey.jpg", sharp.convert("L"), exif=turned(6))
    save("clear-colour.png", sharp, transparency=(255, 0, 0))
    save("clear-levels.png", clear.quantize(16))
    save("clear.tiff", clear, compression="tiff_lzw")
    save("fax.tiff", sharp.convert("1"), compression="group4")
    save("fax-white.tiff", sharp.convert("1"), compression="group3", tiffinfo={262: 0, 266: 2})
    save("bits.tiff", sharp.convert("1"))


def save_patched(clear: Image.Image) -> None:
    """Writes kinds of files that Pillow only reads."""

    def write(name: str, data: bytes) -> None:
        (HERE / name).write_bytes(data)
        expect(name)

    for name, options in {"inset.gif": {}, "inset-clear.gif": {"transparency": 3}}.items():
        file = io.BytesIO()
        stripes().quantize(8).save(file, "GIF", **options)
        gif = file.getvalue().replace(b"," + struct.pack("<4H", 0, 0, 23, 15), b"," + struct.pack("<4H", 3, 2, 23, 15))
        write(name, gif[:6] + struct.pack("<2H", 30, 20) + gif[10:])

    small = clear.resize((6, 4))
    for name, compression in {"padded.bmp": 0, "clear.bmp": 3}.items():
        head = struct.pack("<IiiHHI20x4I52x", 108, 6, -4, 1, 32, compression, 0xFF0000, 0xFF00, 0xFF, 0xFF000000)
        write(name, b"BM" + struct.pack("<3I", 122 + 96, 0, 122) + head + small.tobytes("raw", "BGRA"))

    def png(depth_and_type: bytes, row: bytes) -> bytes:
        file = io.BytesIO(b"\x89PNG\r\n\x1a\n")
        file.seek(0, io.SEEK_END)
        PngImagePlugin.putchunk(file, b"IHDR", struct.pack(">2I", 30, 1) + depth_and_type + bytes(3))
        PngImagePlugin.putchunk(file, b"IDAT", zlib.compress(b"\0" + row))
        PngImagePlugin.putchunk(file, b"IEND", b"")
        return file.getvalue()

    noise = bytes(i * 37 % 256 for i in range(240))
    write("deep-colour.png", png(b"\x10\x02", noise[:180]))
    write("deep-clear.png", png(b"\x10\x06", noise))
    write("deep-clear-grey.png", png(b"\x10\x04", noise[:120]))

    file = io.BytesIO()
    Image.frombytes("RGBA", small.size, small.convert("RGBa").tobytes()).save(file, "TIFF")
    straight, multiplied = (struct.pack("<HHIH", 338, 3, 1, kind) for kind in (2, 1))
    write("multiplied.tiff", file.getvalue().replace(straight, multiplied))


def save_unknown() -> None:
    small = stripes().resize((4, 4))
    save("unknown-animated.webp", small, save_all=True, append_images=[ImageOps.invert(small)])
    save("unknown-jpeg.tiff", small, compression="jpeg")
    save("unknown-cmyk.tiff", small.convert("CMYK"))
    save("unknown-padded.tiff", small.convert("RGBX"))
    save("unknown-reversed.tiff", small, tiffinfo={266: 2})
    save("unknown-fax.tiff", small.convert("1"), compression="group3", tiffinfo={292: 1})
    save("unknown-cmyk.jpg", small.convert("CMYK"), subsampling=2)
    # Pillow does not write planes. Their offsets and sizes follow the directory, which ends at byte 122.
    tags = [
        (256, 1, 4),
        (257, 1, 4),
        (258, 1, 8),
        (262, 1, 2),
        (273, 3, 122),
        (277, 1, 3),
        (278, 1, 4),
        (279, 3, 128),
        (284, 1, 2),
    ]
    directory = b"".join(struct.pack("<HHII", tag, 3, count, value) for tag, count, value in tags)
    head = b"II*\0" + struct.pack("<IH", 8, len(tags)) + directory + struct.pack("<I6H", 0, 134, 150, 166, 16, 16, 16)
    (HERE / "unknown-planes.tiff").write_bytes(head + b"".join(plane.tobytes() for plane in small.split()))
    for path in HERE.glob("unknown*"):
        Image.open(path).load()  # each is a valid file


def main() -> None:
    plain, other = ramp(), ImageOps.invert(ramp())
    clear = plain.convert("RGBA")
    clear.putalpha(plain.getchannel("R"))
    for suffix in ("png", "jpg", "gif", "webp"):
        save(f"same.{suffix}", plain)
    save("same-opaque.png", plain.convert("RGBA"))
    save("same-grey.png", plain.convert("L"))
    save("same-cmyk.jpg", plain.convert("CMYK"))
    save("same-upright.jpg", plain, exif=turned(1))
    for orientation in range(2, 9):
        save(f"turned-{orientation}.png", plain, exif=turned(orientation))
    save("turned.jpg", plain, exif=turned(6), quality=100, subsampling=0)
    save("turned-by-xmp.jpg", plain, xmp=XMP, quality=100, subsampling=0)
    save("turned.webp", plain, exif=turned(8), lossless=True)
    save("turned.tiff", plain, exif=turned(3))
    texts = PngImagePlugin.PngInfo()
    texts.add_itxt("XML:com.adobe.xmp", XMP)
    save("turned-by-xmp.png", plain, pnginfo=texts)
    save("clear.png", clear)
    save("clear-grey.png", clear.convert("LA"))
    save("clear.webp", clear, lossless=True)
    save("clear-palette.png", plain.quantize(8), transparency=0)
    save("clear.gif", plain.quantize(8), transparency=0)
    save("animated.gif", plain, save_all=True, append_images=[other])
    save("animated.png", plain, save_all=True, append_images=[other])
    save("plain.bmp", plain)
    # Pillow's convert would clip these values to white.
    plain.getchannel("R").convert("I").point(lambda value: value * 257).convert("I;16").save(HERE / "deep.png")
    plain.getchannel("R").convert("RGB").save(HERE / "deep.png.want.png")
    save_colour_models(clear)
    save_patched(clear)
    save_unknown()


if __name__ == "__main__":
    main()
