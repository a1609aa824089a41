#!/usr/bin/env python3
"""Runs the same workloads on Honeyant and its peers, and prints the tables that page.py puts into the manual."""
import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Collection
from pathlib import Path

import commits
import distance
import systems
from machines import BIN, NODES, STORAGE, Failed, Machines, Stuck, drop_caches, isolate, sh, until
from systems import System

# (workload of ./load, starts with empty caches, row)
SMALL = [
    ('create', False, 'create, write 4 KiB, close: 1 thread, /s'),
    ('create8', False, 'create, write 4 KiB, close: 8 threads, /s'),
    ('stat', True, 'cold listing with stat, files/s'),
    ('read', True, 'cold open, read, close of 4 KiB files, /s'),
    ('remove', False, 'remove, /s'),
    ('untar', False, '`tar x` of Go sources, files/s'),
]
LARGE = [
    ('write', False, 'sequential write and fsync, MB/s'),
    ('scan', True, 'cold sequential read, MB/s'),
    ('randwrite', True, 'random 4 KiB writes, fsync every 32, /s'),
    ('mkdir', False, 'take a lock with mkdir, median ms'),
    ('visible', False, 'new file visible on another mount, median ms'),
    ('reach', False, 'new file written and visible on another mount, median ms'),
    ('stale', False, 'old content read after a rewrite, %'),
    ('beside', False, 'new file of 8 KiB and fsync beside `tar x`, 90th percentile ms'),
    ('paced', False, 'new file of 8 KiB and fsync beside `tar x` of 50 files/s, 90th percentile ms'),
]
# the workload whose files another one uses
AFTER = {'stat': 'create', 'read': 'create', 'remove': 'create', 'scan': 'write', 'randwrite': 'write'}
# multiples of the time limit; tar must reach its end, because its files differ in size
LONGER = {'write': 2, 'untar': 60, 'beside': 2, 'paced': 2}
# rows of ../sharing
SHARING = {
    'unlink alone': 'remove files that only this machine has seen',
    'unlink seen': 'remove files that the other has listed',
    'create alone': 'create, one machine alone',
    'create two': 'create in one directory, both together',
    'append two': 'append to one file, both together',
    'move two': 'rename between two directories, both together',
    'count two': 'count in one file under an fcntl lock, in turns',
}
# row: (what happens, to the metadata node or to another)
FAULTS = {
    'storage processes killed': (Machines.kill, False),
    'storage machine cut off silently': (Machines.cut, False),
    'machine with the metadata killed': (Machines.kill, True),
}
FLOOR = 'floor'
TITLES = {'speed': 'on n4', 'random': 'on n4, each in another MiB', 'commits': 'on n4, a second', 'sharing': 'n4 and n1 in one tree, operations/s',
          'faults': 'longest wait of a writer', 'distance': 'ms at {rtt} (round trips)'}


def figure(text: str | float) -> str:
    value = float(text)
    return f'{value:,.0f}' if value >= 10 else f'{value:.2g}'


def report(table: str, row: str, measure: Callable[[], str]) -> None:
    """Sends one cell to the parent process."""
    try:
        cell = {'text': measure()}
    except (Failed, OSError) as error:
        cell = {'text': 'failed', 'note': ' '.join(re.sub(r'\S+/honeyant-colony-\d+/m\d/', '', str(error)).split())}
    print(json.dumps(cell | {'table': table, 'row': row}), flush=True)


def load(m: Machines, args: argparse.Namespace, workload: str, seconds: float) -> str:
    return sh([BIN / 'labload', '-files', args.files, '-mib', args.mib, '-limit', f'{seconds}s', '-sources', args.sources,
               workload, m.mount_point('n4'), m.mount_point('n1')], timeout=seconds + args.patience)


def start(kind: type[System], m: Machines, args: argparse.Namespace) -> System:
    system = kind(m)
    try:
        system.start()
        system.mount('n4')
        until('the first write', lambda: load(m, args, 'ready', 30))
    except Failed:
        print(sh(f'tail -n 8 {m.home}/*.log; true'), file=sys.stderr)
        raise
    return system


def rested(system: System, args: argparse.Namespace, workload: str, cold: bool) -> str:
    m = system.m
    m.rest()  # or this row would pay for the background work of the last one
    if cold:
        system.restart_client('n4')
        if not args.warm:
            sh(['sync', '-f', *map(m.disk, NODES)])
            drop_caches()
        sh(['stat', '-f', m.mount_point('n4')])
    return figure(load(m, args, workload, args.seconds * LONGER.get(workload, 1)))


def speed(system: System, m: Machines, args: argparse.Namespace) -> None:
    memory = []

    def measure(workload: str, cold: bool) -> str:
        result = rested(system, args, workload, cold)
        memory.append(sum(m.usage(node)[1] for node in NODES))
        return result
    for workload, cold, row in SMALL + (LARGE if system.shared else []):
        if workload in args.rows or workload in map(AFTER.get, args.rows):
            report('speed', row, lambda: measure(workload, cold))
    if system.shared and memory:
        report('speed', 'memory of all processes, highest after any row, MiB', lambda: figure(max(memory) / 2**20))


def cold_reads(system: System, args: argparse.Namespace) -> None:
    load(system.m, args, 'write', 120)  # to its end, so that all systems have the same file
    for _ in range(3):
        report('random', 'cold random reads of 4 KiB, /s', lambda: rested(system, args, 'randread', True))


def databases(m: Machines, args: argparse.Namespace, with_floor: bool) -> None:
    mount = m.mount_point('n4')
    rows = {
        'append 8 KiB and fdatasync': lambda: load(m, args, 'append', args.seconds),
        'SQLite commits, WAL': lambda: commits.sqlite(mount, args.seconds, 'wal'),
        'SQLite commits, journal': lambda: commits.sqlite(mount, args.seconds, 'delete'),
        '`pgbench -c 4`': lambda: commits.pgbench(mount, args.seconds),
        '8 KiB reads, every tenth a write': lambda: load(m, args, 'mixed', args.seconds),
    }
    for row, measure in rows.items():
        report('commits', row, lambda measure=measure: figure(measure()))
    if with_floor:
        report('commits', FLOOR, lambda: figure(commits.floor(m, args.seconds)))


def sharing(m: Machines, args: argparse.Namespace) -> None:
    for name, row in SHARING.items():
        if name not in args.rows:
            continue
        command = [BIN / 'sharing', '-json', '-only', f'^{name}$', '-files', args.files // 5, '-limit', f'{args.seconds / 3}s',
                   m.mount_point('n4'), m.mount_point('n1')]
        report('sharing', row, lambda: figure(json.loads(sh(command, timeout=3 * args.patience))[name]))


def far(kind: type[System], args: argparse.Namespace) -> None:
    def cell(times: list[float] | Exception) -> str:
        if isinstance(times, Exception):
            raise times
        # The slope leaves out the local work.
        (near, least), (most, longest) = [(0, 0), *sorted(zip(args.rtt, times))][-2:]
        return f'{" / ".join(map(figure, times))} ({figure(max(0, longest - least) / (most - near))})'
    with kind.machines(Clients=2) as m:
        distance.connect(m)
        system = start(kind, m, args)
        for node in 'n5', 'n1':
            system.mount(node)
        for row, times in distance.measure(system, args):
            report('distance', row, lambda: cell(times))


def fault(kind: type[System], args: argparse.Namespace, action: Callable[[Machines, str], None], metadata: bool) -> str:
    with kind.machines() as m:
        leader = start(kind, m, args).metadata_node()
        victim = leader if metadata else next(node for node in reversed(STORAGE) if node != leader)
        timer = threading.Timer(1, action, (m, victim))
        timer.start()
        try:
            return figure(load(m, args, 'stall', 4)) + ' s'
        except Stuck:
            return f'more than {args.patience:g} s'
        finally:
            timer.join()


def child(args: argparse.Namespace) -> None:
    """Measures one system in namespaces of its own."""
    isolate()
    kind = systems.ALL[args.child]
    if args.tables == ['faults']:
        for row, how in FAULTS.items():
            report('faults', row, lambda: fault(kind, args, *how))
        return
    if args.tables == ['distance']:
        return far(kind, args)
    with kind.machines() as m:
        system = start(kind, m, args)
        if kind.shared:
            system.mount('n1')
        if 'speed' in args.tables:
            speed(system, m, args)
        if 'random' in args.tables and kind.shared:
            cold_reads(system, args)
        if 'commits' in args.tables:
            databases(m, args, kind is systems.Honeyant)
        if 'sharing' in args.tables and kind.shared and kind.sharing:
            sharing(m, args)


def middle(results: list[dict]) -> dict:
    """Returns the median of a cell's passes, or a failure if there was one."""
    failed = [cell for cell in results if 'note' in cell]
    if failed or len(results) == 1:
        return (failed or results)[0]
    return sorted(results, key=lambda cell: float(cell['text'].replace(',', '')))[len(results) // 2]


def collect(args: argparse.Namespace) -> tuple[dict, bool]:
    """Returns the cells by table, row and system, and whether every system ran."""
    cells, passes, began = {}, {}, time.monotonic()

    def launch(name: str, tables: list[str]) -> tuple[str, subprocess.Popen]:
        return name, subprocess.Popen([sys.executable, '-B', *sys.argv, '--child', name, '--tables', ','.join(tables)], stdout=subprocess.PIPE)

    def finish(name: str, process: subprocess.Popen) -> bool:
        with process:
            for cell in map(json.loads, process.stdout):
                passes.setdefault((cell['table'], cell['row'], name), []).append(cell)
                print(f'{time.monotonic() - began:4.0f} s  {name}: {cell["row"]}: {cell["text"]}', cell.get('note', ''), file=sys.stderr)
        return process.returncode == 0
    alone = [table for table in args.tables if table not in ('faults', 'distance')]
    ran = [finish(*launch(name, alone)) for _ in range(args.passes) for name in args.systems if alone]
    if 'distance' in args.tables:
        able = [name for name in args.systems if systems.ALL[name].shared and systems.ALL[name].sharing]
        ran += [finish(*launch(name, ['distance'])) for name in able if systems.ALL[name].fewer == 1]
        running = [launch(name, ['distance']) for name in able if systems.ALL[name].fewer > 1]  # see distance.turn
        ran += [finish(*one) for one in running]
    if 'faults' in args.tables:  # mostly waiting for timeouts, so all systems run at once
        running = [launch(name, ['faults']) for name in args.systems if systems.ALL[name].shared]
        ran += [finish(*one) for one in running]
    for (table, row, name), results in passes.items():
        cells.setdefault(table, {}).setdefault(row, {})[name] = middle(results)
    return cells, all(ran)


def add_floor(rows: dict) -> None:
    """Turns the floor's row into Honeyant's share of it, in each row of commits."""
    floor = rows.pop(FLOOR, {}).get('honeyant', {'note': 'not measured'})
    for title, row in rows.items():
        if 'reads' not in title and 'note' not in floor and 'note' not in row['honeyant']:
            ours, most = (float(cell['text'].replace(',', '')) for cell in (row['honeyant'], floor))
            row['honeyant']['text'] += f' ({ours / most:.2f} of {floor["text"]})'


def print_tables(cells: dict, args: argparse.Namespace) -> None:
    add_floor(cells.get('commits', {}))
    cpu = re.search(r'model name\s*: (.*)', Path('/proc/cpuinfo').read_text())
    kinds = [systems.ALL[name] for name in args.systems]
    print(f'{time.strftime("%Y-%m-%d")}; {os.cpu_count()} x {cpu[1] if cpu else os.uname().machine}, Linux {os.uname().release};',
          ', '.join(f'{kind.name} {kind(None).version()}' for kind in kinds if kind.shared) + '.')
    print(f'Each row stops after {args.files:,} files, {args.mib:,} MiB or {args.seconds:g} s.' + ' Caches were NOT dropped.' * args.warm)
    for table, rows in cells.items():
        names = [name for name in args.systems if any(name in row for row in rows.values())]
        head = TITLES[table].format(rtt=' / '.join(f'{ms:g}' for ms in args.rtt) + ' ms')
        print(f'\n| {head} |', ' | '.join(systems.ALL[name].name for name in names), '|\n' + '|---' * (len(names) + 1) + '|')
        for title, row in rows.items():
            print(f'| {title} |', ' | '.join(row[name]['text'] if name in row else '' for name in names), '|')
        notes = [f'* {systems.ALL[name].name}, {title}: {cell["note"]}' for title, row in rows.items() for name, cell in row.items() if 'note' in cell]
        if notes:
            print('', *notes, sep='\n')


def some_of(known: Collection[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        if not set(text.split(',')) <= set(known):
            raise argparse.ArgumentTypeError('choose from ' + ','.join(known))
        return text.split(',')
    return parse


def main() -> int | None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    p.add_argument('--systems', type=some_of(systems.ALL), default='honeyant,moosefs,glusterfs,seaweedfs,ext4,ceiling', help=', '.join(systems.ALL))
    p.add_argument('--tables', type=some_of(TITLES), default='speed,random,commits,sharing,faults', help=', '.join(TITLES))
    rows = [workload for workload, _, _ in SMALL + LARGE] + list(SHARING)
    p.add_argument('--rows', type=some_of(rows), default=','.join(rows), help='the rows of speed and sharing')
    p.add_argument('--passes', type=int, default=1, help='print the medians of so many passes; faults and distance have one')
    p.add_argument('--files', type=int, default=5000, help='small files per row; a fifth of it for sharing, and up to two fifths for distance')
    p.add_argument('--mib', type=int, default=1024, help='size of the large file')
    p.add_argument('--seconds', type=float, default=3, help='time per row; twice this for the large write, 60 times for tar, a third for sharing')
    p.add_argument('--patience', type=float, default=15, help='seconds beyond that until a row counts as stuck')
    p.add_argument('--groups', type=some_of(distance.GROUPS), default=','.join(distance.GROUPS), help='the rows of distance')
    p.add_argument('--rtt', type=lambda text: sorted(set(map(float, text.split(',')))), default='2,20', help='its round trips, in ms')
    p.add_argument('--idle', type=float, default=70, help='the least seconds between the listing and the changes in its group listed')
    p.add_argument('--warm', action='store_true', help="leave this machine's page cache alone, to try the driver")
    p.add_argument('--child', help=argparse.SUPPRESS)
    args = p.parse_args()
    if args.files < 50 or not 1 <= args.mib <= 4096 or min(args.seconds, args.patience, args.passes, args.rtt[-1]) <= 0 or args.rtt[0] < 0:
        p.error('use at least 50 files, 1 to 4096 MiB, and times and passes above 0')
    if os.geteuid():
        p.error('namespaces and mounts need root; run it with sudo')
    needs = [(['ip', 'ss', 'mkfs.ext4'], 'apt-get install iproute2 e2fsprogs'), (['go', BIN / 'labload', BIN / 'labfloor', BIN / 'sharing'], 'make suite NAME=bench-peers')]
    needs += [distance.NEEDS[group] for group in args.groups if group in distance.NEEDS and 'distance' in args.tables]
    for programs, install in needs + [(systems.ALL[name].programs, systems.ALL[name].install) for name in args.systems]:
        for program in programs:
            if not shutil.which(program):
                p.error(f'{program} is missing: {install}')
    args.sources = sh('go env GOROOT').strip() + '/src/'
    if args.child:
        return child(args)
    cells, complete = collect(args)
    print_tables(cells, args)
    return 0 if complete else 1


if __name__ == '__main__':
    try:
        sys.exit(main())
    except (Failed, KeyboardInterrupt) as error:
        sys.exit(f'lab: {str(error) or "interrupted"}')
