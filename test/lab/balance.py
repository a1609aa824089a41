#!/usr/bin/env python3
"""Measures what rebalancing does to programs. Run as root, after make bin/honeyant.

n1 and n2 hold all data, and the empty n3 joins. Programs run on n4, which only mounts, while the
job that moves the data is paused and at each pace in turn.
"""
import argparse
import collections
import contextlib
import json
import mmap
import os
import random
import statistics
import time
from pathlib import Path

from machines import NODES, Failed, Machines, isolate, sh, until
from systems import Honeyant

MIB = 1 << 20
TURN, TURNS = 0.1, 15  # seconds; short turns give each program its share of the moves and rests


def start(colony, node):
    pid = colony.m.join(node, 'cache = "0"\n')
    with contextlib.suppress(OSError):  # a new session would lose the effect of nice
        Path(f'/proc/{pid}/autogroup').write_text(str(os.nice(0)))


def prepare(colony, args):
    for node in 'n1', 'n2', 'n4':
        start(colony, node)
    until('three voters', lambda: sum(n['voter'] for n in colony.nodes()) == 3)
    colony.cli('n1', 'upgrade', '--finish')
    for job in 'balance', 'scrub':
        colony.cli('n1', 'worker', 'pause', job)
    colony.mount('n4')
    block = os.urandom(MIB)
    with open(colony.m.mount_point('n4') + '/data', 'wb', buffering=0) as f:
        for _ in range(args.mib):
            f.write(block)
        os.fsync(f)
    start(colony, 'n3')
    for node in NODES:
        for tc, device in ('tc -n switch', node), (f'tc -n {node}', 'eth0'):
            sh(f'{tc} qdisc add dev {device} root handle 1: htb default 1 && {tc} class add dev {device} parent 1: '
               f'classid 1:1 htb rate {args.mbit}mbit burst 64k cburst 64k quantum 60000')
    if args.job == 'heal':
        colony.cli('n1', 'node', 'drain', 'n2', '--yes', '--no-wait')
    colony.cli('n1', 'worker', 'resume', args.job)
    until('the first moves', lambda: moved(colony) > 8 * MIB)
    colony.cli('n1', 'worker', 'pause', args.job)


def moved(colony):
    """Returns the bytes that the new machine has received."""
    return json.loads(sh('ip -n n3 -s -j link show eth0'))[0]['stats64']['rx']['bytes']


def repeat(call):
    """Returns how many milliseconds each call took."""
    times, end = [], time.monotonic() + TURN
    while (began := time.monotonic()) < end:
        call()
        times.append(1000 * (time.monotonic() - began))
    return times


def measure(colony, args):
    top = colony.m.mount_point('n4')
    data = os.open(top + '/data', os.O_RDONLY | os.O_DIRECT)
    log = os.open(top + '/log', os.O_WRONLY | os.O_CREAT | os.O_SYNC)
    record, small, large = os.urandom(8192), mmap.mmap(-1, 4096), mmap.mmap(-1, MIB)
    programs = {
        'append 8 KiB and sync': lambda: os.write(log, record),
        'random read of 4 KiB': lambda: os.preadv(data, [small], random.randrange(args.mib * 256) * 4096),
        'random read of 1 MiB': lambda: os.preadv(data, [large], random.randrange(args.mib) * MIB),
    }
    results = {pace: collections.defaultdict(list) for pace in ['paused', *args.paces.split(',')]}
    for _ in range(args.rounds):
        for pace, result in results.items():
            if pace != 'paused':
                colony.cli('n1', 'worker', 'pace', 'balance', pace)
                colony.cli('n1', 'worker', 'resume', args.job)
            before, cpu, began = moved(colony), processor(colony), time.monotonic()
            for name, call in list(programs.items()) * TURNS:
                result[name] += repeat(call)
            took = time.monotonic() - began
            result['cpu'].append(100 * (processor(colony) - cpu) / took)
            colony.cli('n1', 'worker', 'pause', args.job)
            result['moved'].append((moved(colony) - before) / 1e6 / took)
            time.sleep(0.5)  # for the last move
    if moved(colony) > 0.55 * args.mib * MIB:
        raise Failed('the moves may have ended early; raise --mib')
    return programs, results


def processor(colony):
    return sum(colony.m.usage(node)[0] for node in NODES)


def show(programs, results):
    def row(name, cell):
        print(f'| {name} |', ' | '.join(map(cell, results.values())), '|')
    print('| ms: mean (99th percentile) |', ' | '.join(results), '|\n' + '|---' * (len(results) + 1) + '|')
    for name in programs:
        row(name, lambda r: f'{statistics.mean(r[name]):.1f} ({statistics.quantiles(r[name], n=100)[98]:.0f})')
    row('the new machine receives, MB/s', lambda r: f'{statistics.mean(r["moved"]):.1f}')
    row('all daemons, % of a processor', lambda r: f'{statistics.mean(r["cpu"]):.0f}')


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--mbit', type=int, default=200, help='speed of each link')
    parser.add_argument('--mib', type=int, default=2400, help='size of the data')
    parser.add_argument('--drain', dest='job', action='store_const', const='heal', default='balance', help='also drain n2')
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--paces', default='auto,100%')
    args = parser.parse_args()
    isolate()
    with Machines(capacity='4GiB') as machines:
        colony = Honeyant(machines)
        prepare(colony, args)
        show(*measure(colony, args))


main()
