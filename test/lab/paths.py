"""Prints what warm paths cost, also in a container's volume. Run `make suite NAME=bench-programs` first.

Linux 6.1 runs as a process here, so only its requests count.
"""
import json
import os
import re
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path

from machines import BIN, Failed, sh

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


def after_a_pause(colony: str, call: Callable[[], object]) -> tuple[float, float]:
    """Is cost for one call, when every timeout has run out."""
    time.sleep(3)
    before, began = requests(colony), time.monotonic()
    call()
    return 1e6 * (time.monotonic() - began), requests(colony) - before


def measure(colony: str, bound: bool) -> dict:
    def read() -> None:
        os.read(fd := os.open(path, os.O_RDONLY), 4096)
        os.close(fd)
    top, volume = f'{colony}/m1/app', f'{colony}/volume'
    os.makedirs(f'{top}/a/b/c/d')
    if bound:
        sh(['mount', '--mkdir', '--bind', top, volume])
    deep = f'{volume if bound else top}/a/b/c/d'
    path = f'{deep}/0'
    for i in range(100):
        Path(deep, str(i)).write_bytes(bytes(4096))
    rows = {
        '`stat`': cost(colony, lambda: os.stat(path)),
        '`stat` by a user who owns no part of the path': cost(colony, lambda: os.stat(path), NOBODY),
        '`stat` of a missing name': cost(colony, lambda: os.path.exists(path + '.missing')),
        'open, read 4 KiB, close': cost(colony, read),
        'list 100 files and `stat` each': cost(colony, lambda: [entry.stat() for entry in os.scandir(deep)]),
        'a page of 70 `stat`, 3 s after the last': after_a_pause(colony, lambda: [os.stat(f'{deep}/{i}') for i in range(70)]),
    }
    if bound:
        sh(['umount', volume])
    return rows


def main() -> None:
    if colony := os.environ.get('COLONY'):
        print(json.dumps(measure(colony, 'bound' in sys.argv)))
        return
    line = f'HONEYANT_BIN={BIN}/honeyant HONEYANT_NODES=1 {BIN}/on-colony {sys.executable} -B {Path(__file__).resolve()}'
    runs = line, f'{line} bound', [BIN.parent / 'test/kernels/boot.sh', '6.1', line]
    plain, bound, old = (json.loads(re.search(r'\{.*\}', sh(run, timeout=300))[0]) for run in runs)
    print('| warm, below five directories: µs (requests) | on the mount | through a bind mount | requests on Linux 6.1 |\n|---|---|---|---|')
    for row in plain:
        print('|', row, '|', *(f'{us:,.0f} ({count:.0f}) |' for us, count in (plain[row], bound[row])), f'{old[row][1]:.0f} |')


if __name__ == '__main__':
    try:
        main()
    except Failed as error:
        sys.exit(f'paths: {error}')
