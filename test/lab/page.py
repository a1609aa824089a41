#!/usr/bin/env python3
"""Renews the measured tables of the manual and the README. Run it with `make suite NAME=bench-page`.

Each part replaces the text between its two markers. One that fails leaves its old table.
"""
import argparse
import contextlib
import dataclasses
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
PAGES = ['doc/reference/benchmarks.md', 'doc/internals/measurements.md']
README, LOGS = 'README.md', TOP / 'bin/bench-page'
PEERS = {
    'MooseFS': 'mfsmaster -v', 'GlusterFS': 'glusterfs --version', 'SeaweedFS': 'weed version',
    'PostgreSQL': 'pgbench --version', 'Caddy': 'go version -m bin/caddy | grep -w caddy/v2.v2', 'nginx': 'nginx -v', 'HAProxy': 'haproxy -v',
    'versitygw': 'go version -m "$(command -v versitygw)" | grep -w mod', 'rclone': 'rclone version',
    'nfs-ganesha': 'ganesha.nfsd -v', 'Samba': 'smbd --version',
    'WordPress': 'dpkg-query -W wordpress', 'PHP': 'php -v', 'MariaDB': 'mariadbd --version',
}
Tables = dict[str, list[str]]  # the rows under each header; notes are under ''


@dataclasses.dataclass
class Part:
    seconds: int  # on two idle processors
    peers: str
    command: str
    trial: str = ''  # options that make it short


LAB, SMALL = 'python3 -B test/lab/lab.py', '--passes 1 --files 50 --mib 4 --seconds 0.3 --warm'
SHARED = '--systems honeyant,moosefs,glusterfs'
COSTS = 'test/on-colony.sh python3 -B test/lab/costs.py --tables'
STORAGE = 'unshare --net --pid --kill-child --mount-proc python3 -B test/lab/storage.py'
PARTS = {
    'distance': Part(840, 'MooseFS GlusterFS WordPress PHP MariaDB',
                     f'{LAB} --tables distance --seconds 2 --systems honeyant,moosefs,glusterfs', f'{SMALL} --rtt 0.5,1 --idle 0'),
    'paths': Part(60, '', 'python3 -B test/lab/paths.py'),
    'random': Part(120, 'MooseFS GlusterFS', f'{LAB} --tables random --mib 512 {SHARED}', SMALL),
    'peers': Part(3100, 'MooseFS GlusterFS SeaweedFS',
                  f'{LAB} --tables speed --passes 3 --seconds 2 --systems honeyant,honeyant-96mib,moosefs,moosefs-sync,glusterfs,seaweedfs,ext4,ceiling', SMALL),
    'commits': Part(600, 'MooseFS GlusterFS PostgreSQL',
                    f'{LAB} --tables commits --passes 3 --systems honeyant,moosefs-sync,glusterfs,ext4,ceiling,ceiling-sync', SMALL),
    'sharing': Part(600, 'MooseFS GlusterFS', f'{LAB} --tables sharing --passes 3 --seconds 12 --systems honeyant,moosefs,moosefs-sync,glusterfs', SMALL),
    'faults': Part(90, 'MooseFS GlusterFS SeaweedFS', f'{LAB} --tables faults {SHARED},seaweedfs', '--patience 3'),
    'programs': Part(60, '', f'{COSTS} programs', '--sources 50'),
    'databases': Part(70, 'PostgreSQL', f"{COSTS} postgres && HONEYANT_SETTING='lazy_mtime = true' {COSTS} postgres"),
    'idle': Part(65, '', f'{COSTS} idle'),
    'gateway': Part(90, 'Caddy nginx HAProxy', 'python3 -B test/gateway/sidebyside.py --no-faults --seconds 1', '--rounds 1'),
    'buckets': Part(80, 'versitygw rclone SeaweedFS', 'HONEYANT_PROGRAM=$PWD/bin/honeyant bin/buckets.test -test.run Speed'),
    'links': Part(80, 'versitygw rclone SeaweedFS', f'{STORAGE} links'),
    'nfs': Part(150, 'nfs-ganesha Samba', 'HONEYANT_NFS=yes unshare --net --pid --kill-child --mount-proc bin/nfs.test -test.run Speed'),
    'disks': Part(50, '', f'{STORAGE} disks'),
    'snapshots': Part(100, '', 'test/on-colony.sh python3 -B test/lab/snapshots.py', '1000'),
    'proxies': Part(50, 'Caddy nginx HAProxy', 'python3 -B test/gateway/sidebyside.py --no-speed'),
    'balance': Part(120, '', 'python3 -B test/lab/balance.py', '--mib 400 --rounds 1'),
    'trees': Part(90, '', f'{COSTS} trees --files 10000,100000', '--files 400'),
}
# The README's rows: its own words, and the part and the row that have the figures. Higher is better, except in ms.
HEADLINE = [
    ('create files of 4 KiB, a second', 'peers', 'create, write 4 KiB, close: 1 thread, /s'),
    ('read uncached files of 4 KiB, a second', 'peers', 'cold open, read, close of 4 KiB files, /s'),
    ('write a large file and fsync it, MB/s', 'peers', 'sequential write and fsync, MB/s'),
    ('read a large uncached file, MB/s', 'peers', 'cold sequential read, MB/s'),
    ('until another machine sees a new file, ms', 'peers', 'new file visible on another mount, median ms'),
    ('rename files in directories that two machines use, a second', 'sharing', 'rename between two directories, both together'),
]


class Failed(Exception):
    """A part has no result."""


def shell(command: str) -> str:
    done = subprocess.run(command, shell=True, check=False, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.stdout.strip() if done.returncode < 126 else ''


def version(peer: str) -> str:
    if found := re.search(r'\d+\.\d+(\.\d+)?', shell(PEERS[peer])):
        return f'{peer} {found[0]}'
    raise Failed(f'{peer} is missing: see test/lab/README.md')


def idle() -> bool:
    """Waits a few seconds for the last part's work to end."""
    def idle_seconds() -> float:
        return int(Path('/proc/stat').read_text().split()[4]) / os.sysconf('SC_CLK_TCK') / os.cpu_count()
    for _ in range(10):
        before = idle_seconds()
        time.sleep(1)
        if idle_seconds() - before > 0.9:
            return True
    return False


def stamp(part: Part) -> str:
    # The program's own version, since the checkout may have moved on: 0.2.0+910.31d6d01, or 0.3.0.
    built = re.match(r'honeyant (?:\S+\+\d+\.)?(\S+?)(\.dirty)? ', shell('bin/honeyant --version'))
    if not built:
        raise Failed('bin/honeyant is missing: make suite NAME=bench-programs')
    commit, changed = built[1], ' with local changes' if built[2] else ''
    cpu = re.search(r'model name\s*: (.*)', Path('/proc/cpuinfo').read_text())
    machine = f'{os.cpu_count()} x {cpu[1] if cpu else os.uname().machine}, Linux {os.uname().release.split("-")[0]}'
    facts = ', '.join([machine, *map(version, part.peers.split())])
    return f'Commit {commit}{changed}, {time.strftime("%Y-%m-%d")}{"" if idle() else ", beside other work"}; {facts}.'


def end(child: subprocess.Popen) -> None:
    """Ends what is left of a part. The first process of a PID namespace ignores SIGTERM."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(child.pid, signal.SIGTERM)
        time.sleep(5)
        child.poll()
        os.killpg(child.pid, signal.SIGKILL)


def run(name: str, trial: bool) -> str:
    """Runs a part without a way out to the network, and returns its output."""
    part, out = PARTS[name], LOGS / f'{name}.out'
    line = f'ip link set lo up && {part.command} {part.trial if trial else ""}'
    # Without flags, mounts are the ones that users get.
    env = os.environ | {'PATH': f'{TOP}/bin:{os.environ["PATH"]}'}
    with out.open('w') as results, out.with_suffix('.log').open('w') as log:
        child = subprocess.Popen(['unshare', '--net', 'sh', '-c', line], env=env, stdin=subprocess.DEVNULL,
                                 stdout=results, stderr=log, start_new_session=True)
    try:
        code = child.wait(part.seconds * (10 if trial else 2) + 60)
    except subprocess.TimeoutExpired:
        code = 'took too long'
    finally:
        end(child)
    if code or not parse(out.read_text()):
        raise Failed(f'no table ({code}): see {out} and its .log')
    return out.read_text()


def parse(text: str) -> Tables:
    """Finds the Markdown tables and notes in a text. Tables with the same header become one."""
    tables, header, lines = {}, '', text.splitlines()
    for line, following in zip(lines, [*lines[1:], '']):
        if following.startswith('|---'):
            header = line
        elif line.startswith('* '):
            tables.setdefault('', []).append(line)
        elif line.startswith('| '):
            tables.setdefault(header, []).append(line)
    return tables


def cells(row: str) -> list[str]:
    return [cell.strip() for cell in row.split('|')[1:-1]]


def render(tables: Tables) -> str:
    def head(header: str) -> list[str]:
        return [header, '|---' * len(cells(header)) + '|'] if header else []
    return '\n\n'.join('\n'.join(head(header) + rows) for header, rows in tables.items())


def region(text: str, name: str) -> re.Match:
    if found := re.search(rf'<!-- measured: {name} -->\n(.*?)<!-- end -->', text, re.DOTALL):
        return found
    raise Failed(f'the marker "measured: {name}" is missing')


def page_of(top: Path, name: str) -> Path:
    """Returns the page that has a part's table."""
    for page in PAGES:
        if f'<!-- measured: {name} -->' in (top / page).read_text():
            return top / page
    raise Failed(f'the marker "measured: {name}" is missing')


def replace(path: Path, name: str, body: str) -> None:
    text = path.read_text()
    old = region(text, name)
    path.write_text(f'{text[:old.start(1)]}{body}\n\n{text[old.end(1):]}')


def fastest(figures: dict[str, str], lower_wins: bool) -> str:
    """Returns the system with the best figure. One that has failed or has not run has none."""
    found = {system: re.match(r'\d[\d,.]*', cell) for system, cell in figures.items()}
    numbers = {system: float(number[0].replace(',', '')) for system, number in found.items() if number}
    return (min if lower_wins else max)(numbers, key=numbers.get)


def headline(top: Path) -> str:
    """Returns the README's table, and where its figures were measured."""
    systems, rows, stamps = ['Honeyant', 'MooseFS', 'MooseFS-sync', 'GlusterFS', 'SeaweedFS'], [], {}
    for words, name, title in HEADLINE:
        text = region(page_of(top, name).read_text(), name)[1]
        header, table = next(iter(parse(text).items()))
        row = next((cells(line) for line in table if cells(line)[0] == title), None)
        if not row:
            raise Failed(f'the table "{name}" lacks the row "{title}" that the README shows')
        by_system = dict(zip(cells(header), row))
        figures = {system: by_system.get(system, 'not run') for system in systems}
        rows.append(f'| {words} | {" | ".join(figures.values())} | {fastest(figures, words.endswith(" ms"))} |')
        stamps[re.search(r'^Commit .*?, Linux [\d.]*\d', text, re.MULTILINE)[0]] = True
    return render({f'| | {" | ".join(systems)} | fastest |': rows}) + f'\n\n{". ".join(stamps)}.'


def renew(name: str, top: Path, trial: bool) -> None:
    page = page_of(top, name)
    region(page.read_text(), name)
    facts = stamp(PARTS[name])
    replace(page, name, f'{render(parse(run(name, trial)))}\n\n{facts}')
    if any(name == part for _, part, _ in HEADLINE):
        replace(top / README, 'headline', headline(top))
    print(facts)


def main() -> int:
    p = argparse.ArgumentParser(description=__doc__)
    p.add_argument('parts', nargs='*', metavar='PART', help='default: ' + ' '.join(PARTS))
    p.add_argument('--minutes', type=float, default=float('inf'), help='leave out the parts that would not end in this time')
    p.add_argument('--trial', action='store_true', help=f'use small sizes, and write to copies in {LOGS}')
    args = p.parse_args()
    if unknown := set(args.parts) - set(PARTS):
        p.error(f'there is no part {", ".join(unknown)}; choose from {" ".join(PARTS)}')
    if os.geteuid():
        p.error('namespaces and mounts need root; run it with sudo')
    os.chdir(TOP)
    LOGS.mkdir(parents=True, exist_ok=True)
    for path in (*PAGES, README) if args.trial else ():
        (LOGS / path).parent.mkdir(parents=True, exist_ok=True)
        (LOGS / path).write_text((TOP / path).read_text())
    deadline, failed = time.monotonic() + 60 * args.minutes, False
    for name in args.parts or PARTS:
        began = time.monotonic()
        if began + PARTS[name].seconds > deadline:
            print(f'{name}: left out for lack of time')
            continue
        try:
            renew(name, LOGS if args.trial else TOP, args.trial)
            print(f'{name}: done in {time.monotonic() - began:.0f} s', flush=True)
        except Failed as error:
            print(f'{name}: FAILED: {error}', flush=True)
            failed = True
    return int(failed)


if __name__ == '__main__':
    sys.exit(main())
