"""Walks all that a program can reach from `nym_sdk`, in the published crates and in ours side by side, and prints what differs.

usage: surface.py PUBLISHED OURS: two folders of rustdoc's JSON.

Reached is what has a path below `nym_sdk`, and every type of a Nym crate in a field, a variant or a signature of something that
both sides have. Compared are names, kinds, the types of fields, parameters and results, `async` and `const`, the traits that are
implemented (`Send` and `Sync` among them), and whether a program can build or match a type completely. Not compared are bounds,
lifetimes, and the crate that a foreign type comes from.

The differences come in two parts: those that a program can meet whose only Nym crate is `nym-sdk` (see `Reach`), and the others.
"""
import collections
import functools
import json
import pathlib
import sys

# Helpers of the compiler and of macros, and what follows from private members.
UNCOMPARED = {"ComposeSchema", "Drop", "Freeze", "RefUnwindSafe", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin", "UnwindSafe"}
CONTAINERS = ("module", "struct", "enum", "variant", "trait")
# Aliases of foreign crates, whose descriptions are not at hand.
ALIASES = {"Nonce": ("GenericArray", []), "RawFd": ("c_int", []), "SecretKey": ("array", [("u8", [])])}


class Item:
    def __init__(self, crate, raw):
        self.crate, self.raw, self.name, self.key = crate, raw, raw["name"], (crate.name, raw["id"])
        ((self.kind, self.body),) = raw["inner"].items()

    def children(self, numbers):
        return [child for child in map(self.crate.item, numbers) if child]

    @functools.cache
    def members(self):
        """What stands behind `::` or `.`, by name; None for what is another crate's."""
        if self.kind == "module":
            found = {}
            for child in self.children(self.body["items"]):
                target = self.crate.item(child.body["id"]) if child.kind == "use" else child
                if child.kind == "use" and child.body["is_glob"]:
                    found = (target.members() if target else {}) | found
                else:
                    found[child.name or child.body["name"]] = target
            return found
        numbers = self.body.get("items", []) + self.body.get("variants", []) + self.fields()[0]
        numbers += [number for block in self.impls() if not block.body["trait"] for number in block.body["items"]]
        return {child.name + "()" * (child.kind == "function"): child for child in self.children(numbers)}

    def fields(self):
        """The public ones, and whether there are others."""
        layout = self.body.get("kind")
        if not isinstance(layout, dict):
            return [], False
        ((name, fields),) = layout.items()
        return (fields, None in fields) if name == "tuple" else (fields["fields"], fields["has_stripped_fields"])

    @functools.cache
    def impls(self):
        return self.children(self.body.get("impls", []))

    def is_closed(self):
        """Whether a program can name all of it."""
        return self.kind in ("struct", "enum", "variant") and not self.fields()[1] and "non_exhaustive" not in self.raw["attrs"]


class Crate:
    def __init__(self, side, file):
        self.side, self.name, self.raw = side, file.stem, json.loads(file.read_text())
        self.by_path = {(tuple(p["path"]), p["kind"]): number for number, p in self.raw["paths"].items() if p["crate_id"] == 0}

    @functools.cache
    def item(self, number):
        """Its own, or that of another Nym crate."""
        if raw := self.raw["index"].get(str(number)):
            return Item(self, raw)
        path = self.raw["paths"].get(str(number))
        home = path and self.side.get(path["path"][0])
        raw = home and home.raw["index"].get(home.by_path.get((tuple(path["path"]), path["kind"])))
        return Item(home, raw) if raw else None


def load(folder):
    side = {}
    side.update((file.stem, Crate(side, file)) for file in sorted(pathlib.Path(folder).glob("nym*.json")))
    return side


def root_of(side):
    return side["nym_sdk"].item(side["nym_sdk"].raw["root"])


def shape(crate, raw, names):
    """A type as (head, parts). The head of a type of a Nym crate is its item. Aliases are replaced; None fits everything."""
    if raw is None:
        return "()", []
    ((kind, body),) = raw.items() if isinstance(raw, dict) else [(raw, None)]
    inner = lambda raw: shape(crate, raw, names)
    bracketed = lambda path, what: (path["args"] or {}).get("angle_bracketed", {}).get(what, [])
    if kind == "resolved_path":
        parts = [inner(argument["type"]) for argument in bracketed(body, "args") if "type" in argument]
        item = crate.item(body["id"])
        if not item:
            name = crate.raw["paths"][str(body["id"])]["path"][-1]
            return ALIASES.get(name, (name, parts))
        if item.kind != "type_alias":
            return item, parts
        parameters = [p for p in item.body["generics"]["params"] if "type" in p["kind"]]
        defaults = {p["name"]: shape(item.crate, p["kind"]["type"]["default"], {}) for p in parameters}
        return shape(item.crate, item.body["type"], defaults | dict(zip(defaults, parts)))
    if kind == "borrowed_ref":
        return "&mut" if body["is_mutable"] else "&", [inner(body["type"])]
    if kind == "tuple":
        return "()", list(map(inner, body))
    if kind in ("slice", "array"):
        return kind, [inner(body.get("type", body))]
    if kind == "dyn_trait":
        outputs = [constraint for bound in body["traits"] for constraint in bracketed(bound["trait"], "constraints")]
        return "dyn", [inner(output["binding"]["equality"]["type"]) for output in outputs]
    return (body, []) if kind == "primitive" else names.get(body) if kind == "generic" else None


def text(form, name=lambda item: item.name):
    if form is None:
        return "_"
    head, parts = form
    inside = ", ".join(text(part, name) for part in parts)
    return (name(head) if isinstance(head, Item) else head) + (f"<{inside}>" if parts else "")


@functools.cache
def implementation(block):
    """A trait with its type, as one form."""
    if block.kind != "impl" or not block.body["trait"] or block.body["blanket_impl"] or block.body["is_negative"]:
        return None
    target = shape(block.crate, block.body["for"], {})
    trait = shape(block.crate, {"resolved_path": block.body["trait"]}, {"Self": target})
    return None if text(trait) in UNCOMPARED else ("impl", [trait, target])


class Reach:
    """What a program can use that has no Nym crate in its manifest but the SDK. In doubt it can.

    It *names* what has a path in the SDK, and associated types of that. It *holds* values of those, of what it gets from them, and of
    what inference makes for it (`Default::default()`, `parse()`, `into()`). Of a type that it only holds it has the fields, the methods,
    and the traits that it can import; not the variants or the functions without `self`. It calls what it holds the parameters for.
    """

    def __init__(self, root):
        self.named, self.held, self.asked, self.usable = {}, {}, {}, set()
        self.name(root)
        known = None
        while known != (known := (len(self.named), len(self.held), len(self.asked), len(self.usable))):
            for item in [*self.held.values()]:
                self.open(item, item.key in self.named)
            self.held |= {key: item for key, item in self.asked.items() if self.can_be_inferred(item)}

    def name(self, item):
        if item and item.key not in self.named:
            self.named[item.key] = self.held[item.key] = item
            for member in item.members().values() if item.kind == "module" else []:
                self.name(member)
            if item.kind == "type_alias":
                self.name_head(shape(item.crate, item.body["type"], {}))

    def name_head(self, form):
        if form and isinstance(form[0], Item):
            self.name(form[0])

    def has(self, form):
        """A container of a foreign crate may be empty."""
        if form and form[0] in ("&", "&mut"):
            return self.has(form[1][0])
        return not form or not isinstance(form[0], Item) or form[0].key in self.held

    def can_be_inferred(self, item):
        traits = [form[1][0] for form in map(implementation, item.impls()) if form and text(form[1][1]) == item.name]
        makers = ("Default", "Deserialize", "From", "FromIterator", "FromStr", "TryFrom")
        return any(head in makers and all(map(self.has, parts)) for head, parts in traits)

    def open(self, item, is_named):
        typed = lambda raw: shape(item.crate, raw, {})
        if item.kind == "function":
            parameters = [typed(raw) for name, raw in item.body["sig"]["inputs"] if name != "self"]
            if not is_named and not takes_self(item):
                return
            self.asked |= {part.key: part for form in parameters for part in items_in(form)}
            if not all(map(self.has, parameters)):
                return
            self.hold(typed(item.body["sig"]["output"]))
        elif item.kind == "struct_field":
            self.hold(typed(item.body))
            self.asked |= {part.key: part for part in items_in(typed(item.body))}
        elif item.kind in ("struct", "enum", "variant", "trait"):
            if item.kind != "variant" or is_named:
                for member in item.members().values():
                    self.open(member, is_named)
            for block in item.impls():
                self.open_implementation(block, is_named)
            if not is_named:
                return
        elif not is_named:
            return
        elif item.kind in ("constant", "assoc_const", "type_alias"):
            self.hold(typed(item.body["type"]))
        self.usable.add(item.key)

    def open_implementation(self, block, is_named):
        if not (form := implementation(block)):
            return
        (trait, parts), target = form[1]
        if (isinstance(trait, Item) and trait.key not in self.named) or not all(map(self.has, [*parts, target])):
            return
        members = block.children(block.body["items"])
        functions = [member for member in members if member.kind == "function"]
        is_on_values = not functions or any(map(takes_self, functions))
        if not is_on_values and target and isinstance(target[0], Item) and target[0].key not in self.named | self.asked:
            return
        self.usable.add(block.key)
        for member in members:
            if member.kind == "assoc_type":
                associated = shape(block.crate, member.body["type"], {})
                self.hold(associated)
                if is_named and all(part.key in self.named for part in items_in(form)):
                    self.name_head(associated)

    def hold(self, form):
        self.held |= {item.key: item for item in items_in(form)}


def takes_self(function):
    return "self" in dict(function.body["sig"]["inputs"])


def items_in(form):
    return ([form[0]] * isinstance(form[0], Item) + [item for part in form[1] for item in items_in(part)]) if form else []


class Walk:
    def __init__(self, published, ours):
        roots = [root_of(published), root_of(ours)]
        self.waiting, self.differences = collections.deque([(*roots, "nym_sdk")]), collections.defaultdict(set)
        self.usable = Reach(roots[0]).usable
        self.counterparts, self.compared, self.wanted = collections.defaultdict(list), collections.Counter(), []
        while self.waiting:
            theirs, mine, label = self.waiting.popleft()
            if all(mine.key != known.key for known in self.counterparts[theirs.key]):
                self.counterparts[theirs.key].append(mine)
                self.label = label + (f" (ours is {mine.name})" if "nym_sdk" not in label and mine.name != theirs.name else "")
                self.compare(theirs, mine, "", (None, None))
        # Traits come last: ours may be implemented in any crate, and of a type that has another name.
        blocks = [Item(crate, raw) for crate in ours.values() for raw in crate.raw["index"].values()]
        self.aliases = {item.name: text(shape(item.crate, item.body["type"], {})) for item in blocks if item.kind == "type_alias"}
        implemented = collections.defaultdict(list)
        for form in filter(None, map(implementation, blocks)):
            implemented[text((form[1][0][0], []))].append(form)
        for self.label, block, form in self.wanted:
            trait, target = form[1]
            is_there = any(self.is_same(form, mine) for mine in implemented[text((trait[0], []))])
            self.check(block, is_there, f"impl {text(trait)} for {text(target)}")

    def check(self, theirs, holds, difference):
        is_usable = not theirs or theirs.key in self.usable
        self.compared[is_usable] += 1
        if not holds:
            self.differences[is_usable, self.label].add(difference)

    def is_same(self, theirs, mine):
        """By name, by the name of an alias of ours, or as the counterpart that the walk has found."""
        if theirs is None or mine is None:
            return theirs is mine
        known = self.counterparts[theirs[0].key] if isinstance(theirs[0], Item) else []
        heads = any(item.key == getattr(mine[0], "key", None) for item in known) or text((theirs[0], [])) == text((mine[0], []))
        if not heads and self.aliases.get(text((theirs[0], []))) == text(mine):
            return True
        return heads and all(part is None or self.is_same(part, other) for part, other in zip(theirs[1], mine[1]))

    def fits(self, theirs, mine):
        """Types of Nym crates fit each other, and are compared in their turn."""
        if theirs is None or mine is None:
            return True
        if isinstance(theirs[0], Item) and isinstance(mine[0], Item):
            self.waiting.append((theirs[0], mine[0], f"{theirs[0].crate.name}::{theirs[0].name}"))
        elif theirs[0] != mine[0]:
            return False
        return all([self.fits(*pair) for pair in zip(theirs[1], mine[1])])

    def types(self, name, items, owners, of):
        own = lambda owner: {"Self": (owner, [])} if owner and owner.kind != "trait" else {}
        theirs, mine = (shape(item.crate, of(item.body), own(owner)) for item, owner in zip(items, owners))
        self.check(items[0], self.fits(theirs, mine), f"{name} has {text(theirs)}, ours {text(mine, lambda item: item.crate.name + '::' + item.name)}".strip())

    def compare(self, theirs, mine, name, owners):
        if mine.kind == "type_alias" != theirs.kind and isinstance((form := shape(mine.crate, mine.body["type"], {}))[0], Item):
            mine = form[0]
        if theirs.kind != mine.kind:
            self.check(None, False, f"{name} {theirs.kind}, ours {mine.kind}".strip())
        elif theirs.kind == "function":
            self.function(theirs, mine, name, owners)
        elif theirs.kind == "struct_field":
            self.types(name, (theirs, mine), owners, lambda body: body)
        elif theirs.kind in ("constant", "assoc_const", "type_alias"):
            self.types(name, (theirs, mine), owners, lambda body: body["type"])
        elif theirs.kind in CONTAINERS:
            self.container(theirs, mine, name and name + ".")

    def function(self, theirs, mine, name, owners):
        (inputs, header), (my_inputs, my_header) = ((item.body["sig"]["inputs"], item.body["header"]) for item in (theirs, mine))
        is_alike = len(inputs) == len(my_inputs) and header["is_async"] == my_header["is_async"]
        self.check(theirs, is_alike and header["is_const"] <= my_header["is_const"], f"{name} has other parameters, async or const")
        if is_alike:
            for place, (parameter, _) in enumerate(inputs):
                # A method that only borrows can be called wherever one that takes more can.
                if parameter != "self" or my_inputs[place][1].get("borrowed_ref", {}).get("is_mutable", True):
                    self.types(name, (theirs, mine), owners, lambda body: body["sig"]["inputs"][place][1])
            self.types(name, (theirs, mine), owners, lambda body: body["sig"]["output"])

    def container(self, theirs, mine, prefix):
        members, my_members = theirs.members(), mine.members()
        for name, member in sorted(members.items()):
            self.check(member, name in my_members, prefix + name)
            if member and my_members.get(name) and theirs.kind == "module":
                # In front, so that what has a path is known by it.
                self.waiting.appendleft((member, my_members[name], f"{self.label}::{name}"))
            elif member and my_members.get(name):
                self.compare(member, my_members[name], prefix + name, (theirs, mine))
        if theirs.is_closed():
            more = any(member.kind in ("variant", "struct_field") for name, member in my_members.items() if name not in members)
            self.check(theirs, mine.is_closed() and not more, f"{prefix}ours has more")
        self.wanted += [(self.label, block, form) for block in theirs.impls() if (form := implementation(block))]


walk = Walk(*map(load, sys.argv[1:3]))
print("What the published crates have and ours lack, or have otherwise. tests/interop/sdk/surface writes this.")
for is_usable, title in [(True, "For a program whose only Nym crate is nym-sdk"), (False, "For one that names other Nym crates, too")]:
    part = {label: found for (is_of, label), found in sorted(walk.differences.items()) if is_of == is_usable}
    print(f"\n# {title}: {sum(map(len, part.values()))} of {walk.compared[is_usable]} comparisons\n")
    for label, found in part.items():
        print(f"{label}: {'; '.join(sorted(found))}")
