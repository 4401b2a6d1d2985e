"""chat.py — renders conversations with a chat template in Jinja2's sandbox, and finds their answers in the text.

The environment is the one that transformers gives to a template.  An answer is a {% generation %} block if the template
has such blocks.  Otherwise it starts where the text departs from the prompt for that answer, and ends where the
conversation up to that answer ends.  Templates rewrite earlier turns, such as their reasoning, so texts are compared
only from a marker at the end of the nearest message on.  Markers also show what a template leaves out.
"""

from __future__ import annotations

import contextlib
import datetime
import json
import os
import re
import resource
import signal
from typing import Any, Callable, NoReturn, Tuple

import jinja2
import jinja2.ext
import jinja2.sandbox

if not hasattr(jinja2.sandbox.SandboxedEnvironment, "wrap_str_format"):
    raise ImportError(f"the sandbox of Jinja2 {jinja2.__version__} has known escapes")

CPU_SECONDS_MAX, MEMORY_MAX = 10, 2 << 30  # of one rendering
REASONING = ("reasoning_content", "thinking", "reasoning")
TAG = r"<[^<>\s]{1,62}>|\[[^\[\]\s]{1,62}\]"
Span = Tuple[int, int]
Place = Tuple[int, str]  # of a marker: the index of a message, and "content", "reasoning" or "tool_calls"


class Refusal(Exception):
    pass


class RenderError(Refusal):
    pass


# ---- the sandbox ----

class Generation(jinja2.ext.Extension):
    tags = {"generation"}
    brackets = ("", "")

    def parse(self, parser: Any) -> Any:
        line = next(parser.stream).lineno
        body = parser.parse_statements(("name:endgeneration",), drop_needle=True)
        return jinja2.nodes.CallBlock(self.call_method("enclose"), [], [], body, lineno=line)

    def enclose(self, caller: Callable[[], str]) -> str:
        return Generation.brackets[0] + caller() + Generation.brackets[1]


class PublicNamespace(jinja2.utils.Namespace):
    """An attribute such as __html__ would be called from outside the sandbox."""

    def __setitem__(self, name: str, value: Any) -> None:
        if str(name).startswith("_"):
            raise jinja2.sandbox.SecurityError(f"a namespace cannot have the attribute {name}")
        super().__setitem__(name, value)


def namespace(*pairs: Any, **named: Any) -> PublicNamespace:
    made = PublicNamespace()
    for name, value in dict(*pairs, **named).items():
        made[name] = value
    return made


def make_dict(*pairs: Any, **named: Any) -> dict:
    """The class itself has methods that modify their argument."""
    return dict(*pairs, **named)


def raise_exception(message: str) -> NoReturn:
    raise jinja2.TemplateError(message)


def to_json(value: Any, ensure_ascii: bool = False, indent: Any = None, separators: Any = None,
            sort_keys: bool = False) -> str:
    return json.dumps(value, ensure_ascii=ensure_ascii, indent=indent, separators=separators, sort_keys=sort_keys)


def open_sandbox() -> jinja2.Environment:
    sandbox = jinja2.sandbox.ImmutableSandboxedEnvironment(trim_blocks=True, lstrip_blocks=True,
                                                           extensions=[Generation, "jinja2.ext.loopcontrols"])
    setattr(make_dict, "fromkeys", dict.fromkeys)
    sandbox.globals.update(raise_exception=raise_exception, namespace=namespace, dict=make_dict)
    sandbox.filters.update(tojson=to_json, attr=sandbox.getattr)  # Jinja's own attr escapes the sandbox before 3.1.6
    limit = resource.getrlimit(resource.RLIMIT_AS)
    if limit[0] == resource.RLIM_INFINITY or limit[0] > MEMORY_MAX:
        resource.setrlimit(resource.RLIMIT_AS, (MEMORY_MAX, limit[1]))
    return sandbox


class Template:
    def __init__(self, source: str) -> None:
        signal.setitimer(signal.ITIMER_PROF, CPU_SECONDS_MAX)
        try:
            tree = SANDBOX.parse(source)
            self.names = {node.name for node in tree.find_all(jinja2.nodes.Name)}
            self.has_blocks = any(tree.find_all(jinja2.nodes.ExtensionAttribute))
            self.compiled = SANDBOX.from_string(tree)
        except jinja2.TemplateSyntaxError as error:
            raise Refusal(f"line {error.lineno} of the chat template is invalid: {error.message}") from None
        self.writes: set[str] = set()  # variables that have been seen to change the text

    def render(self, messages: list[dict], variables: dict, prompt: bool = False) -> str:
        signal.setitimer(signal.ITIMER_PROF, CPU_SECONDS_MAX)
        try:
            return self.compiled.render({"tools": None, "documents": None, **variables, "messages": messages,
                                         "add_generation_prompt": prompt})
        except Exception as error:
            raise RenderError(f"the chat template fails: {str(error) or type(error).__name__}") from None
        finally:
            signal.setitimer(signal.ITIMER_PROF, 0)


# ---- messages ----

def with_reasoning_aliases(message: dict) -> dict:
    reasoning = next((message[key] for key in REASONING if key in message), None)
    return message if reasoning is None else {"thinking": reasoning, **message, "reasoning_content": reasoning}


def with_joined_parts(message: dict) -> dict:
    if not has_text_parts(message):
        return message
    return {**message, "content": "".join(part["text"] for part in message["content"])}


def called_functions(messages: list[dict]) -> list[dict]:
    calls = [call for message in messages for call in message.get("tool_calls") or [] if isinstance(call, dict)]
    return [call["function"] if isinstance(call.get("function"), dict) else call for call in calls]


def decode_arguments(template: Template, messages: list[dict], variables: dict) -> None:
    """OpenAI's format has the arguments of a call as JSON in a string.  Some templates expect that, and write it as it
    is.  The others would escape it, omit it or fail."""
    functions = [f for f in called_functions(messages) if isinstance(f.get("arguments"), str)]
    try:
        text = template.render(messages, variables) if functions else ""
    except RenderError:
        text = ""
    if all(f["arguments"] in text and to_json(f["arguments"]) not in text for f in functions):
        return
    for function in functions:
        with contextlib.suppress(ValueError):
            function["arguments"] = json.loads(function["arguments"])


def has_text_parts(message: dict) -> bool:
    parts = message.get("content")
    return isinstance(parts, list) and all(isinstance(p, dict) and isinstance(p.get("text"), str) for p in parts)


def mark_text(text: Any, marker: str) -> str | None:
    """Before the final white space, which a template may trim."""
    end = len(text.rstrip()) if isinstance(text, str) else 0
    return text[:end] + marker + text[end:] if end else None


def mark(message: dict, part: str, marker: str) -> dict | None:
    """A copy with the marker at the end of that part; None if the message has no such part."""
    if part == "reasoning":
        marked = {key: mark_text(message.get(key), marker) for key in REASONING}
        return {**message, **{key: text for key, text in marked.items() if text}} if any(marked.values()) else None
    value = message.get(part)
    if part == "content" and not has_text_parts(message):
        text = mark_text(value, marker)
        return {**message, part: text} if text else None
    if not isinstance(value, list) or not value or not isinstance(value[-1], dict):
        return None
    last = dict(value[-1])
    holder, key = last, "text" if part == "content" else "name"
    if isinstance(last.get("function"), dict):
        holder = last["function"] = dict(last["function"])
    holder[key] = mark_text(holder.get(key), marker)
    return {**message, part: [*value[:-1], last]} if holder[key] else None


class Rendering:
    """A conversation as its text, and as the same text with markers."""

    def __init__(self, template: Template, messages: list[dict], variables: dict, prompt: bool) -> None:
        self.template, self.variables, self.prompt = template, variables, prompt
        self.text = template.render(messages, variables, prompt)
        self.word = "TALLY"
        while self.word in self.text:
            self.word += "X"
        self.pattern = re.compile(self.word + r"\d+END")
        self.plain = messages
        places = [(i, part) for i, message in enumerate(messages) for part in ("reasoning", "content", "tool_calls")
                  if mark(message, part, self.word)]
        self.markers = {place: f"{self.word}{k}END" for k, place in enumerate(places)}
        if not self.try_markers(places):  # the template looks at the end of some text
            places = [place for place in places if self.try_markers([place])]
            if not self.try_markers(places):
                places = []
                self.try_markers(places)
        self.markers = {place: self.markers[place] for place in places}
        self.omitted = [place for place in places if self.markers[place] not in self.marked]

    def try_markers(self, places: list[Place]) -> bool:
        self.messages = list(self.plain)
        for i, part in places:
            self.messages[i] = mark(self.messages[i], part, self.markers[i, part]) or {}
        try:
            self.marked = self.template.render(self.messages, self.variables, self.prompt)
        except RenderError:
            return False
        return self.pattern.sub("", self.marked) == self.text

    def shows_lists(self) -> bool:
        """Whether a list of text parts was printed as Python or JSON."""
        return any(re.search(self.markers[i, "content"] + r"(\\[nrt]| )*['\"](\}|, ['\"]type['\"])", self.marked)
                   for i, message in enumerate(self.plain)
                   if has_text_parts(message) and (i, "content") in self.markers and message["role"] != "tool")

    def check_omissions(self) -> set[str]:
        remarks = set()
        for i, part in self.omitted:
            role = self.plain[i]["role"]
            if part == "tool_calls":
                raise Refusal(f'the chat template does not write the "tool_calls" of message {i + 1}')
            if part == "reasoning":
                remarks.add("reasoning")
            elif role in ("system", "developer"):
                remarks.add("system")
            elif (i, "tool_calls") in self.markers:
                remarks.add("text")
            else:
                wants_parts = isinstance(self.plain[i]["content"], str) and role != "tool"
                raise Refusal(f'the chat template does not write the "content" of message {i + 1}, whose role is {role}'
                              + ("; it may expect a list of text parts" if wants_parts else ""))
        return remarks

    def check_variables(self) -> None:
        for name in ("tools", "documents"):
            if not self.variables.get(name) or name in self.template.writes:
                continue
            try:
                if self.template.render(self.plain, {**self.variables, name: None}, self.prompt) == self.text:
                    raise Refusal(f'the chat template does not write "{name}"')
            except RenderError:
                pass
            self.template.writes.add(name)


def render(template: Template, messages: list[dict], variables: dict, prompt: bool) -> tuple[Rendering, set[str]]:
    """Text parts are joined for a template that takes only strings."""
    if not any(map(has_text_parts, messages)):
        return Rendering(template, messages, variables, prompt), set()
    try:
        r = Rendering(template, messages, variables, prompt)
        if not r.shows_lists() and not any(part == "content" and messages[i]["role"] != "system"
                                           for i, part in r.omitted):
            return r, set()
    except RenderError:
        pass
    return Rendering(template, [with_joined_parts(m) for m in messages], variables, prompt), {"parts"}


# ---- the loss mask ----

class Answers:
    """Finds answers in the text with markers."""

    def __init__(self, r: Rendering, stops: list[str], with_separator: bool) -> None:
        self.r, self.with_separator = r, with_separator
        self.stop = re.compile("|".join(map(re.escape, sorted(stops, key=len, reverse=True))) or "(?!)")
        self.tag = re.compile(f"{self.stop.pattern}|{TAG}")
        self.lacks_end = False

    def anchor(self, other: str, last: int) -> tuple[int, int, int]:
        """The latest marker in both texts, up to message `last`: its message, and its end in each text."""
        for i in range(last, -1, -1):
            markers = [self.r.markers.get((i, part)) for part in ("reasoning", "content", "tool_calls")]
            ends = [(self.r.marked.find(m) + len(m), other.find(m) + len(m)) for m in markers
                    if m and m in self.r.marked and m in other]
            if ends:
                return i, max(ends)[0], max(ends)[1]
        return -1, 0, 0

    def common_length(self, a: str, b: str) -> int:
        """Of their start, without a part of a tag such as <|end|>."""
        n = len(b) if a.startswith(b) else len(os.path.commonprefix([a, b]))
        first = max(a.rfind("<", 0, n), a.rfind("[", 0, n))
        tags = [self.tag.match(text, first) for text in (a, b)] if first >= 0 else []
        return first if any(tag and tag.end() > n for tag in tags) else n

    def start(self, i: int) -> int:
        r = self.r
        try:
            prompt = r.template.render(r.messages[:i], r.variables, True)
        except RenderError as error:
            greeting = str(with_joined_parts(r.messages[0]).get("content")).strip()
            if i == 0 and (0, "content") in r.markers and greeting in r.marked:  # there is no prompt without messages
                return r.marked.index(greeting)
            raise Refusal(f"cannot tell where message {i + 1} starts, since for its prompt {error}") from None
        message, here, there = self.anchor(prompt, i - 1)
        n = self.common_length(r.marked[here:], prompt[there:])
        if message < i - 1 and there + n < len(prompt):
            if there + n < self.common_length(prompt, r.template.render(r.messages[:i], r.variables)):
                raise Refusal(f"cannot tell where message {i + 1} starts, since the chat template rewrites the "
                              "messages before it")
        return here + n

    def end(self, i: int, start: int) -> int:
        r, text = self.r, self.r.marked
        calls = bool(r.plain[i].get("tool_calls"))
        try:
            part = text if i + 1 == len(r.messages) else r.template.render(r.messages[:i + 1], r.variables)
        except RenderError as error:
            marker = r.markers.get((i, "content"))
            if calls or not marker:
                raise Refusal(f"cannot tell where message {i + 1} ends, since without later ones {error}") from None
            part = marker + "\0"
        message, here, there = self.anchor(part, i)
        n = self.common_length(text[here:], part[there:])
        first, last, differs = max(here, start), max(here + n, start), there + n < len(part)
        is_past_body = message == i and (i, "tool_calls" if calls else "content") in r.markers
        if differs and not is_past_body and (calls or with_joined_parts(r.plain[i]).get("content")):
            if last == start or not self.tag.search(text, first, last):
                raise Refusal(f"cannot tell where message {i + 1} ends, since the chat template rewrites it")
        end = self.end_of_turn(first, last, differs, calls)
        return max(end, last) if self.with_separator else end

    def end_of_turn(self, first: int, last: int, differs: bool, calls: bool) -> int:
        """text[first:last] follows the answer both here and where it is the last message."""
        text = self.r.marked
        stop, tag = self.stop.search(text, first, last), self.tag.search(text, first, last)
        if stop:
            return stop.end()
        if tag and not calls and "add_generation_prompt" not in self.r.template.names:
            return tag.end()  # the header of another answer may follow
        following = len(text) - len(text[last:].lstrip())
        tag_after = (self.tag if differs and not tag else self.stop).match(text, following)
        if tag_after:
            return tag_after.end()
        self.lacks_end |= not tag
        return first + len(text[first:last].rstrip())

    def spans(self, counted: list[int]) -> list[Span]:
        found: list[Span] = []
        for i in counted:
            start = self.start(i)
            found.append((start, self.end(i, start)))
        return [(self.unmarked(start), self.unmarked(end)) for start, end in found]

    def unmarked(self, position: int) -> int:
        return len(self.r.pattern.sub("", self.r.marked[:position]))


def generation_blocks(r: Rendering) -> list[Span]:
    """None if the template has none, or changes their text afterwards."""
    if not r.template.has_blocks:
        return []
    Generation.brackets = (r.word + "0END", r.word + "1END")
    try:
        pieces = r.pattern.split(r.template.render(r.plain, r.variables))
    finally:
        Generation.brackets = ("", "")
    ends = [0]
    for piece in pieces:
        ends.append(ends[-1] + len(piece))
    return list(zip(ends[1::2], ends[2::2])) if "".join(pieces) == r.text else []


def find_spans(r: Rendering, counted: list[int], mask: str, remarks: set[str]) -> list[Span]:
    if mask == "all":
        return [(0, len(r.text))]
    blocks = generation_blocks(r)
    if blocks and len(counted) == sum(m["role"] == "assistant" for m in r.plain):
        return blocks
    answers = Answers(r, SETUP["stops"], mask == "turn")
    spans = answers.spans(counted)
    if blocks:
        return [block for block in blocks if any(block[0] < end and start < block[1] for start, end in spans)]
    if answers.lacks_end:
        remarks.add("end")
    return spans


# ---- requests ----

def handle(request: dict) -> dict:
    """The first request has the templates.  The reply to a conversation is its text, in pieces of which the loss counts
    every second one."""
    if "templates" in request:
        SETUP.update(request)
        return {}
    variables = {**SETUP["variables"], **request["variables"]}
    try:
        day = datetime.datetime.fromisoformat(variables.get("strftime_now") or datetime.date.today().isoformat())
    except (TypeError, ValueError):
        raise Refusal("the template argument strftime_now is not a date such as 2025-01-31") from None
    variables["strftime_now"] = lambda form: day.strftime(form)
    name = "tool_use" if variables.get("tools") and "tool_use" in SETUP["templates"] else "default"
    if name not in TEMPLATES:
        TEMPLATES[name] = Template(SETUP["templates"][name])
    messages = [with_reasoning_aliases(message) for message in request["messages"]]
    if SETUP.get("decodes_calls"):
        decode_arguments(TEMPLATES[name], messages, variables)
    r, remarks = render(TEMPLATES[name], messages, variables, "counted" not in request)
    remarks |= r.check_omissions()
    r.check_variables()
    if set(request["variables"]) - r.template.names:
        remarks.add("variable")
    if any(isinstance(f.get("arguments"), dict) and None in f["arguments"].values()
           for f in called_functions(messages)):
        remarks.add("null")
    pieces, done = [], 0
    for start, end in [] if r.prompt else find_spans(r, request["counted"], request["mask"], remarks):
        start = max(start, done)
        if start < end:
            pieces += [r.text[done:start], r.text[start:end]]
            done = end
    return {"pieces": [*pieces, r.text[done:]], "remarks": sorted(remarks)}


SANDBOX = open_sandbox()
SETUP: dict[str, Any] = {}
TEMPLATES: dict[str, Template] = {}
