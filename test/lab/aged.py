"""Compares a database that has made many small commits with a fresh copy. Run it under test/on-colony.sh."""

import argparse
import json
import os
import random
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from costs import COLONY, READER, WRITER, peak_mib, row, run, table

PAGE, MIB, FILES = 4096, 1 << 20, 4
REST_WITHIN = 1200  # seconds


def honeyant(node: str, *words: object) -> dict:
    return json.loads(run("bin/honeyant", "--dir", COLONY / node, "--json", *words))


def commit(path: Path, content: bytearray, commits: int) -> None:
    """Overwrites one random page at a time, in the file and in content."""
    rng = random.Random(path.name)
    with path.open("wb", buffering=0) as f:
        f.write(content)
        for _ in range(commits):
            at, page = rng.randrange(len(content) // PAGE) * PAGE, rng.randbytes(PAGE)
            content[at:at + PAGE] = page
            os.pwrite(f.fileno(), page, at)
            os.fdatasync(f.fileno())


def cold_read(name: str, contents: list[bytearray]) -> float:
    """Reads the files on another machine, checks them, and returns MB/s."""
    honeyant("n3", "cache", "clear")
    os.sync()
    Path("/proc/sys/vm/drop_caches").write_text("3")
    began = time.monotonic()
    for n, content in enumerate(contents):
        with (READER / f"{name}{n}").open("rb", buffering=0) as f:
            for at in range(0, len(content), MIB):
                if f.read(MIB) != content[at:at + MIB]:
                    raise SystemExit(f"{f.name} has wrong bytes after {at}")
    return sum(map(len, contents)) / 1e6 / (time.monotonic() - began)


def chunks(name: str) -> list[dict]:
    return [c for n in range(FILES) for c in honeyant("n3", "why", READER / f"{name}{n}")["chunks"]]


def stored_mib() -> int:
    return sum(int(run("du", "-sm", store).split()[0]) for store in COLONY.glob("n*/store"))


def await_rest() -> float:
    """Waits until no chunk was made or deleted for longer than the job defrag pauses."""
    began = changed = time.monotonic()
    last = None
    while time.monotonic() - changed < 150:
        if time.monotonic() - began > REST_WITHIN:
            raise SystemExit(f"the chunks still change after {REST_WITHIN} s")
        time.sleep(5)
        if (now := honeyant("n1", "status")["chunks"]) != last:
            last, changed = now, time.monotonic()
    return changed - began


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--commits", type=int, default=1_000_000, help="of 4 KiB each")
    parser.add_argument("--mib", type=int, default=256, help="size of the database")
    options = parser.parse_args()
    contents = [bytearray(os.urandom(options.mib * MIB // FILES)) for _ in range(FILES)]
    with ThreadPoolExecutor(FILES) as threads:
        list(threads.map(commit, [WRITER / f"aged{n}" for n in range(FILES)], contents, [options.commits // FILES] * FILES))

    def report(title: str, name: str, speed: float, stored: int) -> None:
        row(title, f"{speed:.0f}", f"{sum(c['extents'] for c in chunks(name)):,}", f"{stored:,}")

    table(f"{options.mib} MiB after {options.commits:,} commits", "cold read, MB/s", "extents", "stores, MiB")
    stored = stored_mib()
    report("at once", "aged", cold_read("aged", contents), stored)
    rest = await_rest()
    stored = stored_mib()
    for n, content in enumerate(contents):
        with (WRITER / f"fresh{n}").open("wb") as f:
            f.write(content)
            os.fsync(f.fileno())
    aged, fresh = zip(*((cold_read("aged", contents), cold_read("fresh", contents)) for _ in range(5)))
    report(f"{rest:.0f} s later", "aged", statistics.median(aged), stored)
    report("a fresh copy", "fresh", statistics.median(fresh), stored_mib() - stored)
    print(f"\n* The highest resident memory of a daemon was {peak_mib()} MiB.")


if __name__ == "__main__":
    main()
