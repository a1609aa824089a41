"""Measures what a colony costs when idle and as it grows. Run it with `make suite NAME=bench-costs`."""

import argparse
import glob
import os
import re
import shutil
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

COLONY = Path(os.environ["COLONY"])
DAEMONS = os.environ["DAEMONS"].split()
WRITER, READER = COLONY / "m2", COLONY / "m3"  # n1 leads
PER_DIRECTORY = 200


def run(*command, **options):
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE, **options).stdout


def row(*cells):
    print("|", " | ".join(cells), "|", flush=True)


def table(*heads):
    print()
    row(*heads)
    print("|---" * len(heads) + "|")


def cpu_seconds():
    threads = (t for pid in DAEMONS for t in Path(f"/proc/{pid}/task").glob("*/schedstat"))
    return sum(int(t.read_text().split()[0]) for t in threads) / 1e9


def sent_bytes():
    return int(re.search(r"lo:\s*(\d+)", Path("/proc/net/dev").read_text())[1])


def peak_mib():
    return max(int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) for pid in DAEMONS) // 1024


def measure(work, *arguments):
    """Returns the seconds that work takes, and the daemons' processor seconds."""
    began, cpu = time.monotonic(), cpu_seconds()
    work(*arguments)
    return time.monotonic() - began, cpu_seconds() - cpu


def idle(_):
    time.sleep(25)  # until the sessions are idle
    sent = sent_bytes()
    took, cpu = measure(time.sleep, 30)
    table("three idle daemons", "")
    row("traffic an hour, with IP headers", f"{(sent_bytes() - sent) / 1e6 * 3600 / took:.0f} MB")
    row("processor time an hour", f"{cpu * 3600 / took:.0f} s")
    row("highest resident memory of one", f"{peak_mib()} MiB")


def create(root, files):
    for first in range(0, files, PER_DIRECTORY):
        os.makedirs(f"{root}/{first}")
        for n in range(first, min(files, first + PER_DIRECTORY)):
            os.mknod(f"{root}/{first}/{n}")


def trees(options):
    walks = ["du -s", "du -s", "find", "ls -lR"]
    table("files; processor µs each", "create", *walks, "highest resident MiB")
    for files in options.files.split(","):
        costs = [measure(create, WRITER / files, int(files))]
        costs += [measure(run, *walk.split(), READER / files) for walk in walks]
        row(f"{int(files):,}", *(f"{cpu * 1e6 / int(files):.0f}" for _, cpu in costs), str(peak_mib()))
    took, _ = measure(run, "bin/honeyant", "fsck", "--dir", COLONY / "n1")
    print(f"\n* `fsck` of all these takes {took:.1f} s.")


def programs(options):
    sources = Path(run("go", "env", "GOROOT").strip()) / "src"
    small = sorted(str(p.relative_to(sources)) for p in sources.rglob("*") if p.is_file() and p.stat().st_size < 16384)[:options.sources]
    archive = COLONY / "small.tar"
    run("tar", "cf", archive, "-C", sources, "-T", "-", input="\n".join(small))
    steps = {"cp -r": 'cp -r "$0/a" "$0/b"', "grep -r": 'grep -rc func "$0/a"',
             "git add": 'cd "$0/a" && git init -q && git add . 2>/dev/null', "rm -r": 'rm -r "$0/b"'}
    passes = [[tempfile.mkdtemp(dir=place) for place in (COLONY, WRITER)] for _ in range(3)]
    for place in sum(passes, []):
        os.mkdir(f"{place}/a")
        run("tar", "xf", archive, "-C", f"{place}/a", "--no-same-owner")
    table(f"{len(small):,} small files, median of 3", "local disk, s", "mount, s")
    for name, script in steps.items():
        times = [[measure(run, "sh", "-c", script, place)[0] for place in places] for places in passes]
        row(f"`{name}`", *(f"{statistics.median(column):.2f}" for column in zip(*times)))


def postgres(_):
    found = glob.glob("/usr/lib/postgresql/*/bin")
    if not found:
        raise SystemExit("PostgreSQL is missing: apt-get install postgresql, or leave it out of --tables")
    os.environ["PATH"] += ":" + found[0]
    table("pgbench -S, transactions/s", "alone", "beside 50 updates a second")
    setting = os.environ.get("HONEYANT_SETTING")
    for name, place in [(f"mount, `{setting}`", WRITER)] if setting else [("local disk", COLONY), ("mount", WRITER)]:
        data, sockets = tempfile.mkdtemp(dir=place), tempfile.mkdtemp(dir=COLONY)
        for path in (data, sockets):
            shutil.chown(path, "postgres")
        who = {"user": "postgres", "cwd": "/", "stderr": subprocess.DEVNULL}
        bench = ("pgbench", "-h", sockets, "-n", "postgres")

        def selects():
            return re.search(r"tps = (\d+)", run(*bench, "-S", "-T", "5", **who))[1]

        run("initdb", "--no-sync", data, **who)
        # With small buffers, reads reach the file system.
        run("pg_ctl", "start", "-D", data, "-l", sockets + "/log", "-o", f"-h '' -k {sockets} -B 8MB", **who)
        try:
            run(*bench, "-i", "-s", "5", "-I", "dtgvp", **who)
            selects()  # warms the cache
            alone = selects()
            with subprocess.Popen((*bench, "-N", "-R", "50", "-T", "5"), stdout=subprocess.DEVNULL, **who) as writer:
                beside = selects()
            row(name, alone, beside if writer.returncode == 0 else "failed")
        finally:
            run("pg_ctl", "stop", "-D", data, **who)


if __name__ == "__main__":
    tables = {f.__name__: f for f in (idle, trees, programs, postgres)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tables", nargs="+", choices=tables, default=list(tables))
    parser.add_argument("--files", default="10000,100000", help="sizes of the trees, with commas")
    parser.add_argument("--sources", type=int, default=3000, help="files for the programs")
    given = parser.parse_args()
    for chosen in given.tables:
        tables[chosen](given)
