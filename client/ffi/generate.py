"""Writes Swift and Kotlin for include/nym.h: python3 generate.py FOLDER.

nym_KIND_NAME becomes a method of the class NymKIND, a static one unless it takes that handle first. Pointers that are not const
are results. A type that the tables below lack stops the script.
"""

import re
import shutil
import sys
from collections import namedtuple
from pathlib import Path
from string import Template
from textwrap import indent

HERE = Path(__file__).parent
HEADER = (HERE / "include/nym.h").read_text()
CLASSES = re.findall(r"typedef uint64_t (\w+);", HEADER)
STATUSES = re.findall(r"#define NYM_(\w+) ([1-9])", HEADER)

# Arguments and results are pairs of a type of C and a name.
Call = namedtuple("Call", "symbol owner name comment is_static arguments results")


def main(folder):
    calls = list(read_calls())
    write(
        folder / "swift/Nym.swift",
        statuses="\n".join(f"    public static let {camel(name)}: Int32 = {number}" for name, number in STATUSES),
        classes="\n\n".join(swift_class(name, calls) for name in CLASSES),
    )
    shutil.copy(HERE / "include/nym.h", folder / "swift")
    (folder / "swift/module.modulemap").write_text('module CNym {\n    header "nym.h"\n    link "nym_ffi"\n}\n')
    write(
        folder / "kotlin/Nym.kt",
        statuses="\n".join(f"        const val {name} = {number}" for name, number in STATUSES),
        classes="\n\n".join(kotlin_class(name, calls) for name in CLASSES),
        calls="\n".join(map(kotlin_declaration, calls)),
    )


def read_calls():
    found = re.findall(r"/\* ((?:(?!\*/).)*) \*/\nint32_t (nym_([a-z]+)_(\w+))\((.*?)\);", HEADER, re.S)
    if len(found) != HEADER.count("\nint32_t "):
        sys.exit("every function of nym.h needs a comment above it")
    for comment, symbol, kind, name, parameters in found:
        pairs = [re.fullmatch(r"\s*(.*?) ?(\w+)", parameter).groups() for parameter in parameters.split(",")]
        pairs = [(c, camel(label)) for c, label in pairs if c != "size_t"]
        owner = "Nym" + kind.title()
        results = [(c, label) for c, label in pairs if c.endswith("*") and not c.startswith("const")]
        arguments = [pair for pair in pairs if pair not in results and pair[0] != owner]
        yield Call(symbol, owner, camel(name), comment.split("\n * "), pairs[0][0] != owner, arguments, results)


# Its type, and how it is passed.
SWIFT_ARGUMENTS = {
    "const char *": ("String", "{0}"),
    "const uint8_t *": ("[UInt8]", "{0}, {0}.count"),
    "uint32_t": ("UInt32", "{0}"),
    "int64_t": ("Int64", "{0}"),
}
# Its type, its place, and how it is taken from there.
SWIFT_RESULTS = {
    "NymBytes *": ("[UInt8]", "NymBytes()", "take(&{0})"),
    "NymText *": ("String", "NymBytes()", "String(decoding: take(&{0}), as: UTF8.self)"),
    **{f"{name} *": (name, "UInt64(0)", name + "(handle: {0})") for name in CLASSES},
}


def swift_class(name, calls):
    methods = [swift_method(call) for call in calls if call.owner == name]
    return block(f"public struct {name}: Sendable", ["fileprivate let handle: UInt64", *methods], "\n\n")


def swift_method(call):
    parameters, passed, result, taken = translate(call, SWIFT_ARGUMENTS, SWIFT_RESULTS, "&")
    body = [f"var {name} = {SWIFT_RESULTS[c][1]}" for c, name in call.results] + [f"try succeed({call.symbol}({passed}))"]
    head = f"public {'static ' if call.is_static else ''}func {call.name}({parameters}) throws"
    if result:
        head += f" -> {result}"
        body.append(f"return ({taken})" if len(call.results) > 1 else f"return {taken}")
    return "".join(f"/// {line}\n" for line in call.comment) + block(head, body)


KOTLIN_ARGUMENTS = {
    "const char *": ("String", "{0}"),
    "const uint8_t *": ("ByteArray", "{0}, Size({0}.size)"),
    "uint32_t": ("Int", "{0}"),
    "int64_t": ("Long", "{0}"),
}
KOTLIN_RESULTS = {
    "NymBytes *": ("ByteArray", "place()", "take({0})"),
    "NymText *": ("String", "place()", "String(take({0}))"),
    **{f"{name} *": (name, "LongByReference()", name + "({0}.value)") for name in CLASSES},
}


def kotlin_class(name, calls):
    members = [kotlin_method(call) for call in calls if call.owner == name and not call.is_static]
    if static := [kotlin_method(call) for call in calls if call.owner == name and call.is_static]:
        members.append(block("companion object", static, "\n\n"))
    return block(f"class {name} internal constructor(private val handle: Long) : java.io.Closeable", members, "\n\n")


def kotlin_method(call):
    parameters, passed, result, taken = translate(call, KOTLIN_ARGUMENTS, KOTLIN_RESULTS, "")
    head, made = f"fun {call.name}({parameters})", f"library.{call.symbol}({passed})"
    body = [f"val {name} = {KOTLIN_RESULTS[c][1]}" for c, name in call.results] + [f"succeed({made})"]
    if result:
        head += f": {result}"
        body.append(f"return {result}({taken})" if len(call.results) > 1 else f"return {taken}")
    elif call.name == "close":
        # A Closeable may be closed twice.
        head, body = "override " + head, [made]
    return "/** " + "\n * ".join(call.comment) + " */\n" + block(head, body)


def kotlin_declaration(call):
    parameters = [] if call.is_static else ["handle: Long"]
    for c, name in call.arguments:
        parameters.append(f"{name}: {KOTLIN_ARGUMENTS[c][0]}" + (f", {name}Size: Size" if "uint8_t" in c else ""))
    parameters += [f"{name}: {'LongByReference' if c.rstrip(' *') in CLASSES else 'Pointer'}" for c, name in call.results]
    return f"    fun {call.symbol}({', '.join(parameters)}): Int"


def translate(call, arguments, results, address_of):
    """A method's parameters, what it passes to C, the type of its result, and what that is made of."""
    parameters = [f"{name}: {arguments[c][0]}" for c, name in call.arguments]
    passed = [] if call.is_static else ["handle"]
    passed += [arguments[c][1].format(name) for c, name in call.arguments]
    passed += [address_of + name for _, name in call.results]
    result = "NymMessage" if len(call.results) > 1 else "".join(results[c][0] for c, _ in call.results)
    taken = [results[c][2].format(name) for c, name in call.results]
    return ", ".join(parameters), ", ".join(passed), result, ", ".join(taken)


def block(head, parts, between="\n"):
    return head + " {\n" + indent(between.join(parts), "    ") + "\n}"


def camel(name):
    return re.sub("_(.)", lambda match: match[1].upper(), name.lower())


def write(file, **parts):
    file.parent.mkdir(parents=True, exist_ok=True)
    text = Template((HERE / "templates" / file.name).read_text()).substitute(parts)
    file.write_text("// Generated from nym.h by scripts/ffi. Calls block: keep them off the main thread.\n" + text)


if __name__ == "__main__":
    main(Path(sys.argv[1])) if len(sys.argv) == 2 else sys.exit(__doc__)
