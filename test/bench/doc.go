// Package bench holds the check of Honeyant's measurements against the well-known tools:
// fio, sysbench, openssl speed, iperf3. It takes minutes and wants a quiet machine, so it
// runs only by `make suite NAME=bench-check`.
//
// It alternates with each tool for 6 to 15 rounds. The two agree if the median ratio is within 15 %
// and its 95 % interval within 30 %. They differ if the whole interval is beyond 15 %. At most two
// comparisons may stay undecided, and rounds with other load do not count against a tool. fio uses
// the same file, because separate files differed by -22 to +15 %. The AEAD ciphers and cpu.primes
// are printed but not judged, because the implementations differ.
package bench
