"""Writes the test pictures with Pillow, which vLLM, SGLang and the trainers use.

Beside each is NAME.want.png: its first frame, upright and on white, by Pillow's own functions.
A name that begins with `same` must keep its bytes.
"""

import pathlib

from PIL import Image, ImageOps, PngImagePlugin

HERE = pathlib.Path(__file__).parent
XMP = b'<x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:Description tiff:Orientation="6"/></x:xmpmeta>'


def ramp() -> Image.Image:
    picture = Image.new("RGB", (24, 16))
    picture.putdata([(10 * x, 15 * y, 128) for y in range(16) for x in range(24)])
    return picture


def turned(orientation: int) -> Image.Exif:
    exif = Image.Exif()
    exif[0x0112] = orientation
    return exif


def save(name: str, picture: Image.Image, **options: object) -> None:
    picture.save(HERE / name, None, **options)
    if name.startswith("same"):
        return
    upright = ImageOps.exif_transpose(Image.open(HERE / name)).convert("RGBA")
    white = Image.new("RGBA", upright.size, "white")
    Image.alpha_composite(white, upright).convert("RGB").save(HERE / f"{name}.want.png")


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


if __name__ == "__main__":
    main()
