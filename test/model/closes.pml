/*
 * The slow writer pays. `make suite NAME=model` checks it.
 *
 * Two programs write blocks, close their files, and may write on. A marker of any program must
 * follow all blocks whose close has returned, and must never wait for more than WINDOW blocks.
 * order.pml has the marker's way to the leader. Each -DNO_... takes one safeguard out, and spin
 * must then find a fault.
 */

#define BLOCKS 3
#define WINDOW 1

/* Each is a prefix of a file. A writeback takes all blocks from started to written. */
byte written[2], started[2], stored[2];
byte counted[2];  /* as closed: changes wait for these */
byte returned[2]; /* a ghost: the program has been told that these are closed */

#define beyond(n, f) (n > stored[f] -> n - stored[f] : 0)
#define owed(f) beyond(counted[f], f)

inline start(f) {
	if
	:: counted[f] > started[f] -> counted[f] = written[f] /* they share the writeback */
	:: else
	fi;
	started[f] = written[f]
}

active [2] proctype writer() {
	bit f = _pid;
end:	do
	:: atomic {
		written[f] < BLOCKS ->
#ifndef NO_OWN_WRITEBACK
		if
		:: counted[f] > started[f] -> start(f)
		:: else
		fi;
#endif
		written[f]++
	}
	:: returned[f] < written[f] -> /* a close, or the end of a write without FLUSH */
#ifdef NO_COUNT_BEFORE_RETURN
		returned[f] = written[f];
#endif
#ifdef NO_WAIT_BEFORE_COUNT
		counted[f] = written[f];
#endif
#ifdef NO_ONE_STEP
		beyond(written[f], f) + owed(1 - f) <= WINDOW;
		counted[f] = written[f];
#else
		atomic { beyond(written[f], f) + owed(1 - f) <= WINDOW -> counted[f] = written[f] };
#endif
		returned[f] = written[f]
	od
}

active [2] proctype uploader() {
	bit f = _pid - 2;
end:	do
	:: atomic { started[f] < written[f] -> start(f) }
	:: atomic { stored[f] < started[f] -> stored[f]++ }
	od
}

active proctype marker() {
	byte promised[2], awaited[2], f;
	atomic {
		for (f : 0 .. 1) {
			promised[f] = returned[f];
			start(f);
#ifdef NO_ONLY_CLOSED_BYTES
			awaited[f] = (owed(f) > 0 -> written[f] : 0)
#else
			awaited[f] = counted[f]
#endif
		};
		assert(beyond(awaited[0], 0) + beyond(awaited[1], 1) <= WINDOW)
	};
	stored[0] >= awaited[0] && stored[1] >= awaited[1];
	assert(stored[0] >= promised[0] && stored[1] >= promised[1])
}
