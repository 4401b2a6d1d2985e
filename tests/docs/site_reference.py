"""site_reference.py SOURCE SITE — the API reference of the built site is complete.

The expected names and texts are read from the sources, without Doxygen or Griffe.
"""

import ast
import functools
import html
import json
import pathlib
import re
import sys

SOURCE, SITE = map(pathlib.Path, sys.argv[1:3])
SEARCHED = json.loads((SITE / "search/search_index.json").read_text(encoding="utf-8"))["docs"]
failures = []


@functools.cache
def article(page):
    text = (SITE / "reference" / page / "index.html").read_text(encoding="utf-8")
    return text[text.index("<article"):text.index("</article>")]


def plain(markup):
    return html.unescape(re.sub(r"<[^>]*>", "", markup))


def visible(text):
    """Without the blanks and markup that formatting may change."""
    return re.sub(r"\s|:(func|class|meth|attr):|`|:", "", re.sub(r"^\s*- ", "", text, flags=re.M))


def expect(condition, failure):
    if not condition:
        failures.append(failure)


# ---- C ----

def check_functions():
    """Each exported function is in one tier, has an entry with its prototype, and can be searched for."""
    tiers = dict(re.findall(r'<h2 id="([\w-]+)"(.*?)(?=<h2|\Z)', article("api"), flags=re.S))
    assert list(tiers) == ["application", "component"], list(tiers)
    listed = [(name, tier, page) for tier, text in tiers.items()
              for page, name in re.findall(r'href="\.\./(c/\w+)/#(\w+)"', text)]
    exported = (SOURCE / "tests/install/symbols").read_text().split()
    names = [name for name, _, _ in listed]
    assert sorted(names) == sorted(exported), f"the index and install/symbols differ in {set(names) ^ set(exported)}"
    for name, tier, page in listed:
        expect(f"{name}(" in plain(article(page)), f"{page} lacks the prototype of {name}")
        if page in ("c/sync", "c/dist_optimizer", "c/inference", "c/process_group", "c/plugin", "c/status"):
            expect(tier == "application", f"{name} is in the tier {tier}")
    titles = {word for entry in SEARCHED for word in re.findall(r"\w+", entry["title"])}
    expect(titles >= set(exported), f"no entry is titled {set(exported) - titles}")
    found = {name: tier for name, tier, _ in listed}
    for tier, examples in {"application": "run_train comm_node_size all_reduce gather_all stop_on_signals",
                           "component": "register_rule matmul isend gather_open rule_apply codec_open"}.items():
        for name in examples.split():
            expect(found[f"tally_{name}"] == tier, f"tally_{name} is not in the tier {tier}")


def check_header(header):
    """Each comment is there word for word, in the entry of the code that follows it; each link has a target."""
    page = article(f"c/{header.stem}")
    entries = [visible(plain(entry)) for entry in re.split(r"(?=<h[23])", page)]
    source = header.read_text(encoding="utf-8")
    for match in re.finditer(r"^/\*(?! ----| clang-format)(.*?)\*/\n(?=([^\n]*))", source, flags=re.M | re.S):
        comment = visible(re.sub(r"\n \*", "\n", match[1]).removeprefix(f" {header.name} — ")).lower()
        code = visible(match[2].replace("TALLY_API", ""))
        expect(any(comment in entry.lower() and code in entry for entry in entries),
               f"{header.name}: the comment above '{match[2]}' is not in its entry")
    for line in re.findall(r"^(?!/\*| \*)[^\n]+/\*.*?\*/", source, flags=re.M | re.S):
        expect(any(visible(line.replace("TALLY_API", "")) in entry for entry in entries),
               f"{header.name}: no entry has {line}")
    for title, block in re.findall(r'<h[23] ((?:(?!<h[23]).)*?)class="highlight declaration">(.*?)</div>', page, re.S):
        expect(not re.search(r"^(/\*| \*)", plain(block), flags=re.M), f"{header.name}: a comment is shown as code")
        for name in re.findall(r"^(?:#define |(?!typedef)\w[\w *]*[ *])((?:tally|TALLY)_\w+)\(", plain(block), re.M):
            expect(f"<code>{name}</code>" in title, f"{header.name}: {name} is declared in the entry of another name")
    for target, anchor in set(re.findall(r'href="\.\./(\w+)/#(\w+)"', page)):
        expect(f'id="{anchor}"' in article(f"c/{target}"), f"{header.name}: there is no {target}#{anchor}")


# ---- Python ----

@functools.cache
def statements(module):
    path = SOURCE / "src/python" / module.replace(".", "/")
    return ast.parse((path / "__init__.py" if path.is_dir() else path.with_suffix(".py")).read_text("utf-8")).body


def definition(module, name):
    """The statement that defines a name, and its docstring."""
    body = statements(module)
    for node, following in zip(body, [*body[1:], None]):
        if isinstance(node, ast.ImportFrom) and name in [alias.name for alias in node.names]:
            return definition(node.module, name)
        if getattr(node, "name", None) == name:
            return node, ast.get_docstring(node)
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == name:
            return node, following.value.value if isinstance(following, ast.Expr) else None
    return None, None


def public_names(module):
    """The names in __all__ and the methods and properties of its classes, with their docstrings."""
    found = {}
    for name in ast.literal_eval(definition(module, "__all__")[0].value):
        node, found[f"{module}.{name}"] = definition(module, name)
        for member in node.body if isinstance(node, ast.ClassDef) else []:
            if isinstance(member, ast.FunctionDef) and not member.name.startswith("_"):
                path = f"{module}.{name}.{member.name}"  # setters and overloads repeat a name
                found[path] = found.get(path) or ast.get_docstring(member)
    return found


def check_module(module):
    page = article(f"python/{module}")
    text = visible(plain(page))
    locations = {entry["location"] for entry in SEARCHED}
    for name, docstring in public_names(module).items():
        expect(docstring, f"{name} has no docstring")
        if ":meta private:" in (docstring or ""):
            expect(f'id="{name}"' not in page, f"{name} is private, but in the reference")
            continue
        expect(f'id="{name}"' in page, f"{name} is not in the reference")
        expect(f"reference/python/{module}/#{name}" in locations, f"{name} is not in the search index")
        for paragraph in (docstring or "").split("\n\n"):
            if re.match(r"(Args|Attributes|Raises):\n", paragraph):
                parts = re.split(r"\n {4}[\w*]+: ", paragraph)[1:]
            else:
                parts = [paragraph]
            for part in parts:
                expect(visible(part) in text, f"{name} lacks the text: {part}")


check_functions()
for path in sorted(SOURCE.glob("include/tally/*.h")):
    check_header(path)
for path in sorted(SOURCE.glob("src/python/tally/**/*.py")):
    parts = [part for part in path.relative_to(SOURCE / "src/python").with_suffix("").parts if part != "__init__"]
    if not any(part.startswith("_") for part in parts):
        check_module(".".join(parts))
sys.exit("\n".join(f"FAIL: {failure}" for failure in failures) or None)
