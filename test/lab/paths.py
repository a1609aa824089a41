"""Prints what warm paths cost with and without the kernel's cache of names. Run `make bench-programs` first.

Linux 6.1 runs as a process here, so only its requests count. The times come from this kernel with
a mount inside the colony, which turns the cache of names off in the same way.
"""
import json
import os
import re
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path

from machines import BIN, Failed, sh, until

NOBODY = 65534


def requests(colony: str) -> int:
    metrics = sh(['curl', '-sS', '--unix-socket', f'{colony}/n1/honeyant.sock', 'http://honeyant/metrics'])
    return sum(map(int, re.findall(r'^honeyant_fuse_requests_total\S+ (\d+)', metrics, re.MULTILINE)))


def cost(colony: str, call: Callable[[], object], user: int = 0) -> tuple[float, float]:
    """Returns the median µs of a call, and its mean requests."""
    call()
    before, times, end = requests(colony), [], time.monotonic() + 1
    os.seteuid(user)
    while (began := time.monotonic()) < end or len(times) < 20:
        call()
        times.append(time.monotonic() - began)
    os.seteuid(0)
    return 1e6 * statistics.median(times), (requests(colony) - before) / len(times)


def measure(colony: str, covered: bool) -> dict:
    def read() -> None:
        os.read(fd := os.open(path, os.O_RDONLY), 4096)
        os.close(fd)
    inside, deep = f'{colony}/m1/inside', f'{colony}/m1/a/b/c/d'
    path = f'{deep}/0'
    os.makedirs(deep), os.mkdir(inside)
    for i in range(100):
        Path(deep, str(i)).write_bytes(bytes(4096))
    if covered:
        sh(['mount', '-t', 'tmpfs', 'lab', inside])
        until('the daemon to see that mount', lambda: cost(colony, lambda: os.stat(path))[1] > 4.9)
    rows = {
        '`stat`': cost(colony, lambda: os.stat(path)),
        '`stat` by a user who owns no part of the path': cost(colony, lambda: os.stat(path), NOBODY),
        '`stat` of a missing name': cost(colony, lambda: os.path.exists(path + '.missing')),
        'open, read 4 KiB, close': cost(colony, read),
        'list 100 files and `stat` each': cost(colony, lambda: [entry.stat() for entry in os.scandir(deep)]),
    }
    if covered:
        sh(['umount', inside])
    return rows


def main() -> None:
    if colony := os.environ.get('COLONY'):
        print(json.dumps(measure(colony, 'covered' in sys.argv)))
        return
    line = f'HONEYANT_BIN={BIN}/honeyant HONEYANT_NODES=1 {BIN}/on-colony {sys.executable} -B {Path(__file__).resolve()}'
    runs = line, f'{line} covered', [BIN.parent / 'test/kernels/boot.sh', '6.1', line]
    cached, uncached, old = (json.loads(re.search(r'\{.*\}', sh(run, timeout=300))[0]) for run in runs)
    print('| warm, five names deep: µs (requests) | names cached | no names cached | requests on Linux 6.1 |\n|---|---|---|---|')
    for row in cached:
        print('|', row, '|', *(f'{us:,.0f} ({count:.0f}) |' for us, count in (cached[row], uncached[row])), f'{old[row][1]:.0f} |')


if __name__ == '__main__':
    try:
        main()
    except Failed as error:
        sys.exit(f'paths: {error}')
