#!/usr/bin/env python3
"""Measures the cost of the trash, quotas and snapshots.

Run as root: make build && test/on-colony.sh python3 test/lab/snapshots.py [FILES]
"""
import contextlib
import os
import pathlib
import subprocess
import sys
import time

COLONY = os.environ["COLONY"]
FILES = int(sys.argv[1]) if sys.argv[1:] else 100_000
PROGRAM = pathlib.Path(__file__).resolve().parents[2] / "bin/honeyant"


def honeyant(*args):
    subprocess.run([PROGRAM, "--dir", f"{COLONY}/n2", *args], check=True, stdout=subprocess.DEVNULL)


def cpu():
    """Returns the processor time of all daemons, in seconds."""
    stats = (pathlib.Path(f"/proc/{pid}/stat").read_text().split() for pid in os.environ["DAEMONS"].split())
    return sum(int(s[13]) + int(s[14]) for s in stats) / os.sysconf("SC_CLK_TCK")


@contextlib.contextmanager
def measure(what, pause=1.5):
    used, began = cpu(), time.monotonic()
    yield
    took = time.monotonic() - began
    time.sleep(pause)  # the processor time includes the work that follows in the background
    print(f"| {what} | {took:.2f} | {cpu() - used:.2f} |", flush=True)


def write(top, numbers):
    for n in numbers:
        if n % 200 == 0:
            os.makedirs(f"{top}/{n // 200}", exist_ok=True)
        with open(f"{top}/{n // 200}/{n}", "wb", buffering=0) as f:
            f.write(b"x" * 100)


os.chdir(f"{COLONY}/m2")
for name in "no-trash", "trash", "quota":
    os.mkdir(name)
honeyant("policy", "set", "no-trash", "trash=off")
honeyant("quota", "set", "quota", "1GB", "1000000files")
print("| | seconds | processor seconds |\n|---|---|---|")
for name, title in ("no-trash", "`trash=off`"), ("trash", "trash"), ("quota", "trash and quota"):
    with measure(f"create {FILES // 10:,} files: {title}"):
        write(f"{name}/tree", range(FILES // 10))
    with measure(f"`rm -r` of them: {title}", pause=5):
        subprocess.run(["rm", "-r", f"{name}/tree"], check=True)

write("large", range(FILES))
time.sleep(1.5)
for title, changed in ("the first", 0), ("unchanged since the last", 0), ("1 % rewritten", FILES // 100):
    write("large", range(changed))
    with measure(f"snapshot of {FILES:,} files: {title}"):
        honeyant("snapshot", "create", "large", "--name", title.split()[-1])
honeyant("fsck")
