#!/usr/bin/env python3
"""Measures the cost of the trash, quotas and snapshots.

Run as root: make build && test/on-colony.sh python3 test/lab/snapshots.py
"""
import contextlib
import os
import pathlib
import subprocess
import time

COLONY = os.environ["COLONY"]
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
    print(f"{what:44} {took:6.2f} s {cpu() - used:6.2f} CPU s", flush=True)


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
for name in ("no-trash", "trash", "quota") * 2:
    with measure(f"create 10,000 files: {name}"):
        write(f"{name}/tree", range(10_000))
    with measure(f"rm -r: {name}", pause=5):
        subprocess.run(["rm", "-r", f"{name}/tree"], check=True)

with measure("create 100,000 files"):
    write("large", range(100_000))
for name, changed in ("first", 0), ("unchanged", 0), ("1000-changed", 1000):
    write("large", range(changed))
    with measure(f"snapshot: {name}"):
        honeyant("snapshot", "create", "large", "--name", name)
with measure("rm -r of 10,000 files that a snapshot holds"):
    subprocess.run(["rm", "-r", *(f"large/{n}" for n in range(50))], check=True)
honeyant("fsck")
