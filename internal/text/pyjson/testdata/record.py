"""Records what json.dumps writes. Run: python3 record.py > dumps.json"""

import json
import platform
import struct

STRINGS = {
    "empty": "",
    "control characters": "".join(map(chr, range(0x20))),
    "printable ASCII": "".join(map(chr, range(0x20, 0x7F))),
    "delete": "a\x7fb",
    "Latin": "gr\u00fc\u00df \u0080\u00ff",
    "line separators": "\u2028\u2029",
    "ends of the basic plane": "\ud7ff\ue000\ufffd\uffff",
    "beyond the basic plane": "\U00010000 \U0001f600 \U0010ffff",
    "single surrogates": "\udfff a \ud800",
}
FLOATS = [
    "0",
    "-0.0",
    "1",
    "-1.5",
    "0.1",
    "0.30000000000000004",
    "1e-4",
    "9.999e-5",
    "-1e-5",
    "1e15",
    "9999999999999998",
    "1e16",
    "-1e16",
    "123456789012345678",
    "1e22",
    "1e100",
    "5e-324",
    "1.7976931348623157e308",
    "nan",
    "inf",
    "-inf",
]
DOCUMENTS = {
    "constants": " [true,false , null] ",
    "empty containers": '{"b":[],"a":{},"c":[[],{}]}',
    "integers": "[0,-0,-7,12345678901234567890123]",
    "floats": "[1.0,1e3,1E-5,0.00010,-0.0,1e16,1e999,-1e999,1e-999]",
    "escapes": r'{"k\n\u00e9":"\/\u0041\ud83d\ude00<&>\u0001"}',
    "a repeated key": '{"a":1,"b":2,"a":3}',
    "repeated keys inside a repeated key": '[0,{"a":{"x":1,"x":[2]},"b":{"y":1,"y":2},"\\u0061":{"z":1,"w":2,"z":3,"z":4}}]',
}


def utf8_hex(text):
    return text.encode("utf-8", "surrogatepass").hex()


def string_case(name, text):
    return {
        "name": name,
        "hex": utf8_hex(text),
        "unicodeHex": utf8_hex(json.dumps(text, ensure_ascii=False)),
        "ascii": json.dumps(text),
    }


def float_case(value):
    return {"bits": struct.pack(">d", value).hex(), "repr": repr(value), "dumps": json.dumps(value)}


def document_case(name, text):
    value = json.loads(text)
    return {
        "name": name,
        "text": text,
        "unicode": json.dumps(value, ensure_ascii=False),
        "compactASCII": json.dumps(value, separators=(",", ":")),
    }


def indent_case(unit):
    return {"unit": unit, "dumps": json.dumps([1, {"a": 2}, 3], indent=unit)}


print(
    json.dumps(
        {
            "python": f"{platform.python_implementation()} {platform.python_version()}",
            "strings": [string_case(name, text) for name, text in STRINGS.items()],
            "floats": [float_case(float(text)) for text in FLOATS],
            "documents": [document_case(name, text) for name, text in DOCUMENTS.items()],
            "indents": [indent_case(unit) for unit in ["  ", "\t", ""]],
        },
        indent=1,
    )
)
