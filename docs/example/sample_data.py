"""sample_data.py — writes the generated data for docs/examples.md. It needs only Python.

    python3 docs/example/sample_data.py table      fruit.csv, and new-fruit.csv without labels
    python3 docs/example/sample_data.py images     shapes/CLASS/N.png, 16 x 16 pixels
    python3 docs/example/sample_data.py reviews    reviews.csv, and new-reviews.csv without labels
    python3 docs/example/sample_data.py clicks     clicks/part-N.csv, and new-clicks.csv without labels
    python3 docs/example/sample_data.py graph      nodes.csv, most of them without a label, and edges.csv
"""
import math
import random
import struct
import sys
import zlib
from pathlib import Path

# Mean weight in grams, mean length in centimeters, and the usual colors.
FRUIT = {"apple": (170, 7.5, ["red", "green"]), "lemon": (100, 8.5, ["yellow", "green"]),
         "pear": (180, 11.0, ["green", "yellow"])}
SIDE = 16
DISHES = ["soup", "bread", "coffee", "salad", "cake", "service"]
OPINIONS = {"good": ["wonderful", "delicious", "excellent", "a delight", "worth the wait", "not bad at all"],
            "bad": ["awful", "cold", "disappointing", "a disaster", "overpriced", "not good at all"]}


def write_table(path: str, rows: int, labeled: bool) -> None:
    lines = ["grams,length_cm,color" + (",kind" if labeled else "")]
    for _ in range(rows):
        kind, (grams, length, colors) = random.choice(list(FRUIT.items()))
        line = f"{random.gauss(grams, 20):.0f},{random.gauss(length, 0.8):.1f},{random.choice(colors)}"
        lines.append(f"{line},{kind}" if labeled else line)
    Path(path).write_text("\n".join(lines) + "\n", encoding="utf-8")


def write_reviews(path: str, rows: int, labeled: bool) -> None:
    lines = ["id,review" + (",sentiment" if labeled else "")]
    for number in range(rows):
        sentiment, opinions = random.choice(list(OPINIONS.items()))
        opening = random.choice(["The", "I thought the", "Today the", "My friend said that the"])
        line = f"{number},{opening} {random.choice(DISHES)} was {random.choice(opinions)}."
        lines.append(f"{line},{sentiment}" if labeled else line)
    Path(path).write_text("\n".join(lines) + "\n", encoding="utf-8")


def write_clicks(path: str, day: int, rows: int, labeled: bool) -> None:
    lines = ["request,time,user_id,ad,position" + (",clicked" if labeled else "")]
    for _ in range(rows):
        user, ad = int(5000 * random.random() ** 3), int(500 * random.random() ** 2)
        hour, position = random.randrange(24), random.randint(1, 5)
        logit = 1.5 * math.sin(user) + 1.5 * math.cos(ad) + (hour > 17) - 0.5 * position
        line = f"r{random.getrandbits(48):012x},2025-03-{day:02} {hour:02}:00,{user},ad{ad},{position}"
        lines.append(f"{line},{int(random.random() < 1 / (1 + math.exp(-logit)))}" if labeled else line)
    Path(path).write_text("\n".join(lines) + "\n", encoding="utf-8")


def write_graph(papers: int) -> None:
    """A paper's own columns say little about its topic, but it mostly cites papers of that topic."""
    topics, venues = ["biology", "physics", "software"], ["journal", "preprint", "conference"]
    nodes, edges = ["paper,year,pages,venue,topic"], ["source,target"]
    for paper in range(papers):
        k = paper % 3
        venue = venues[k] if random.random() < 0.35 else random.choice(venues)
        topic = topics[k] if random.random() < 0.2 else ""
        nodes.append(f"P{paper:04},{random.randint(1995, 2024)},{random.randint(4, 20) + 3 * k},{venue},{topic}")
        for _ in range(4):
            cited = random.randrange(k, papers, 3) if random.random() < 0.85 else random.randrange(papers)
            edges.append(f"P{paper:04},P{cited:04}")
    Path("nodes.csv").write_text("\n".join(nodes) + "\n", encoding="utf-8")
    Path("edges.csv").write_text("\n".join(edges) + "\n", encoding="utf-8")


def png(rows: list[bytes]) -> bytes:
    """An 8-bit grayscale PNG file."""
    def chunk(kind: bytes, data: bytes) -> bytes:
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))

    header = struct.pack(">IIBBBBB", SIDE, SIDE, 8, 0, 0, 0, 0)
    pixels = zlib.compress(b"".join(b"\0" + row for row in rows))
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", header) + chunk(b"IDAT", pixels) + chunk(b"IEND", b"")


def draw(shape: str) -> list[bytes]:
    """A bright shape of random size and position on a noisy background."""
    x0, y0, radius = random.randint(5, 10), random.randint(5, 10), random.randint(3, 5)

    def covers(dx: int, dy: int) -> bool:
        if shape == "disk":
            return dx * dx + dy * dy <= radius * radius
        if shape == "frame":
            return max(dx, dy) == radius
        return min(dx, dy) == 0 and max(dx, dy) <= radius

    return [bytes(random.randint(0, 70) + 180 * covers(abs(x - x0), abs(y - y0)) for x in range(SIDE))
            for y in range(SIDE)]


def main() -> None:
    random.seed(1)
    if sys.argv[1:] == ["table"]:
        write_table("fruit.csv", 600, labeled=True)
        write_table("new-fruit.csv", 3, labeled=False)
    elif sys.argv[1:] == ["reviews"]:
        write_reviews("reviews.csv", 600, labeled=True)
        write_reviews("new-reviews.csv", 3, labeled=False)
    elif sys.argv[1:] == ["clicks"]:
        Path("clicks").mkdir(exist_ok=True)
        for day in range(1, 15):
            write_clicks(f"clicks/part-{day:02}.csv", day, 5000, labeled=True)
        write_clicks("new-clicks.csv", 15, 3, labeled=False)
    elif sys.argv[1:] == ["graph"]:
        write_graph(3000)
    elif sys.argv[1:] == ["images"]:
        for shape in "cross", "disk", "frame":
            folder = Path("shapes", shape)
            folder.mkdir(parents=True, exist_ok=True)
            for number in range(150):
                (folder / f"{number}.png").write_bytes(png(draw(shape)))
    else:
        sys.exit("usage: sample_data.py table|images|reviews|clicks|graph")


main()
