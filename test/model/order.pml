/*
 * Names and locks carry the bytes that they stand for. `make suite NAME=model` checks it.
 *
 * Machine W hands files over by markers, and then shares one page with machine R under locks. It
 * may fall silent between any two steps, and others then go on with what the leader has. So each
 * assertion must hold at any moment. Each -DNO_... takes one safeguard out, and spin must then
 * find a fault.
 */

#define FILES 2
#define ROUNDS 2

/* The leader. */
bool stored[FILES], marked[FILES];

/* W's closed files, and its journal. whole is the length at which a Flush may end. */
mtype = { COMMIT, MARKER };
bool buffered[FILES], closed[FILES], overtaken[FILES];
mtype kind[2 * FILES];
byte file[2 * FILES];
bool partial[2 * FILES];
byte made, sent;
bit handed;

#define anyOvertaken (overtaken[0] || overtaken[1])

inline overtake() {
	overtaken[0] = overtaken[0] || closed[0]; closed[0] = false;
	overtaken[1] = overtaken[1] || closed[1]; closed[1] = false
}

inline append(k, f) { kind[made] = k; file[made] = f; partial[made] = anyOvertaken; made++ }

active proctype producer() {
	byte f;
	for (f : 0 .. FILES - 1) {
		atomic { buffered[f] = true; closed[f] = true };
		if
		:: atomic { overtake(); append(MARKER, f) } /* under a lease */
		::                                         /* at the leader */
#ifndef NO_WAIT_FOR_CLOSED
			atomic { overtake() };
			!anyOvertaken;
#endif
			sent == made;
			marked[f] = true
		fi
	};
	handed = 1
}

active [FILES] proctype uploader() {
	byte f = _pid - 1;
	atomic { buffered[f] -> buffered[f] = false; append(COMMIT, f) }
}

/* The wait for the overtaken files ends when all are committed. */
active proctype catchUp() {
end:	do
	:: atomic {
		anyOvertaken && !(overtaken[0] && buffered[0]) && !(overtaken[1] && buffered[1]) ->
		overtaken[0] = false; overtaken[1] = false; partial[made - 1] = false
	}
	od
}

active proctype flusher() {
	byte upTo;
end:	do
	:: atomic {
		sent < made ->
		select (upTo : sent + 1 .. made);
		if
#ifndef NO_WHOLE_FLUSH
		:: partial[upTo - 1]
#endif
		:: else ->
			do
			:: sent == upTo -> break
			:: else ->
				if
				:: kind[sent] == COMMIT -> stored[file[sent]] = true
				:: else -> marked[file[sent]] = true
				fi;
				sent++
			od
		fi;
		upTo = 0
	}
	od
}

active proctype consumer() {
end:	atomic { marked[0] && !stored[0] || marked[1] && !stored[1] -> assert(false) }
}

/* One page with two counters. Each has its own lock, which both machines take. */
typedef Page { byte cell[2] };
Page leader, counted; /* counted is a ghost */
bool locked[2];

active [2] proctype locker() {
	Page page, twin, buffer;
	bool loaded, dirty[2];
	byte round, c, i;
	handed && sent == made && !buffered[0] && !buffered[1];
	for (round : 1 .. ROUNDS) {
		select (c : 0 .. 1);
		atomic { !locked[c] -> locked[c] = true };
#ifndef NO_REFRESH_AFTER_GRANT
		loaded = false;
#endif
		atomic {
			if
			:: !loaded -> for (i : 0 .. 1) { page.cell[i] = leader.cell[i]; twin.cell[i] = page.cell[i] }; loaded = true
			:: else
			fi
		};
		atomic { assert(page.cell[c] == counted.cell[c]); page.cell[c]++; counted.cell[c]++ };
#ifndef NO_WRITEBACK
		atomic {
			for (i : 0 .. 1) {
#ifdef NO_TWINS
				dirty[i] = true;
#else
				dirty[i] = page.cell[i] != twin.cell[i];
#endif
				buffer.cell[i] = page.cell[i]; twin.cell[i] = page.cell[i]
			}
		};
#endif
#ifdef NO_COMMIT_BEFORE_UNLOCK
		locked[c] = false;
#endif
		atomic {
			for (i : 0 .. 1) {
				if
				:: dirty[i] -> leader.cell[i] = buffer.cell[i]; dirty[i] = false
				:: else
				fi
			}
		};
#ifndef NO_COMMIT_BEFORE_UNLOCK
		locked[c] = false;
#endif
		if
		:: loaded = false /* the kernel drops the page, or loads it again for a reader */
		:: skip
		fi
	}
}
