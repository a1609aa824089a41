"""speed.py DIR: prints one rate for each phase of TestSpeed.

Not in Go, whose threads would take most of the time in a kernel that runs as a process.
"""
import os
import sys
import time

FILES, MIB = 300, 256
data = bytearray(os.urandom(1 << 20))


def phase(count, step):
    with open('/proc/sys/vm/drop_caches', 'w') as caches:
        caches.write('3')
    times = []
    for number in range(count):
        began = time.monotonic()
        step(number)
        times.append(time.monotonic() - began)
    # This kernel's network stalls now and then, and one TCP timeout outweighs hundreds of small files.
    print(1 / sorted(times)[count // 2] if count == FILES else count / sum(times))


def create(number):
    fd = os.open(str(number), os.O_CREAT | os.O_WRONLY, 0o644)
    os.write(fd, data[:4000])
    os.close(fd)


def read(number):
    fd = os.open(str(number), os.O_RDONLY)
    assert os.read(fd, os.fstat(fd).st_size) == data[:4000]
    os.close(fd)


def write_big(number):
    assert os.write(big, data) == len(data)
    if number == MIB - 1:
        os.fsync(big)


def read_big(number):
    assert os.preadv(big, [data], number << 20) == len(data)


os.chdir(sys.argv[1])
phase(FILES, create)
phase(FILES, read)
phase(FILES, lambda number: os.unlink(str(number)))
big = os.open('big', os.O_CREAT | os.O_RDWR, 0o644)
phase(MIB, write_big)
phase(MIB, read_big)
os.close(big)
os.unlink('big')
