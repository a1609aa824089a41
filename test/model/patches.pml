/*
 * Recalls that carry a change, and exclusive leases that become shared. `make suite NAME=model` checks it.
 *
 * Machine H caches a directory's attributes and one of its names. Each change raises the version,
 * and may change the name. Any message may be delayed for ever, repeated or lost. H may give the
 * directory up at any notice, and lose all leases by a pause or a change of leader. Each -DNO_...
 * takes one safeguard out, and spin must then find a fault.
 */

#define VERSIONS 3

mtype = { None, Held, Recalled, Exclusive, /* H's lease at the leader */
	Recall, Notice, Patch,                 /* in its queue */
	Sent, Running, Granted, Refused };     /* a call of H */

/* The leader. Changes are evaluated, applied and completed in order. */
byte evaluated, applied, completed;
byte name[VERSIONS + 1];  /* the version that last changed the name */
bool waits[VERSIONS + 1]; /* for H's acknowledgement */
bool told[VERSIONS + 1];  /* H was sent a notice, and the change is not complete */
mtype lease = Exclusive;
chan queue = [2 * VERSIONS + 1] of { mtype, byte };

/* H's cache. at is the version of the name's last change, and 0 after a read. */
bool cached, named;
byte attr, value, at;
byte first, last; /* the versions whose patches it waits for */

/* H's calls, and what has arrived since each was sent. */
mtype read = None, change = None, giving = None;
byte readAt, changeAt;
bool readLate, changeRecalled, changeLate;
bool acking, keeps;

/* A read that waits for a patch: its version, what was complete when the read began, whether that
 * patch has come, and whether H has begun a change since. */
byte awaits, floor;
bool patched, mixed;

mtype kind;
byte v;

#define busy (change != None || giving != None)
#define noticed (told[1] || told[2] || told[3])
#define mayGrant (lease == Held || lease == None && completed == evaluated)

#ifdef NO_WITHHOLDING
#define mayGrantRead mayGrant
#else
#define mayGrantRead (mayGrant && !noticed)
#endif

#ifdef NO_SUSPENSION
#define fresh true
#else
#define fresh (last == 0)
#endif

#ifdef NO_RETURN_WAIT
#define usable (cached && change == None && fresh)
#else
#define usable (cached && !busy && fresh)
#endif

#ifdef NO_PATCH_VERSION
#define patchFits true
#else
#define patchFits (at <= v)
#endif

#ifdef NO_NAME_CHECK
#define patchable true
#else
#define patchable named
#endif

#ifdef NO_NOTICE_CHECK
#define awaited cached
#else
#define awaited (last != 0 && first <= v)
#endif

#ifdef NO_OWN_VERSION
#define ownFits true
#else
#define ownFits (at <= changeAt)
#endif

#ifdef NO_LAST_ACK
#define mayRemove true
#else
#define mayRemove (lease != Recalled)
#endif

#ifdef NO_PATCH_WAIT
#define endsWait true
#else
#define endsWait (v >= awaits)
#endif

#ifdef NO_MIX_CHECK
#define unmixed true
#else
#define unmixed (last == 0 || !mixed)
#endif

inline stopWaiting() { awaits = 0; floor = 0; patched = false; mixed = false }
inline clear() { cached = false; named = false; attr = 0; value = 0; at = 0; first = 0; last = 0; stopWaiting() }
inline set(to, version) { named = true; value = to; at = version }
inline forget() { clear(); readLate = read != None; changeRecalled = change != None }
inline raise(to) { if :: attr < to -> attr = to :: else fi }
inline evaluate() { evaluated++; if :: name[evaluated] = evaluated :: name[evaluated] = name[evaluated - 1] fi }

active proctype colony() {
	do
	/* The leader. */
	:: atomic { evaluated < VERSIONS && lease != Exclusive ->
		evaluate();
		if
		:: lease == Held -> queue!Notice, evaluated; told[evaluated] = true; waits[evaluated] = true
		:: lease == Held -> queue!Recall, 0; lease = Recalled; waits[evaluated] = true
		:: lease == Recalled -> waits[evaluated] = true
		:: lease == None
		fi }
	:: atomic { change == Sent && evaluated < VERSIONS && lease != Exclusive ->
		evaluate(); change = Running; changeAt = evaluated; waits[evaluated] = lease == Recalled }
	:: d_step { lease == Held && len(queue) < VERSIONS -> queue!Recall, 0; lease = Recalled } /* to free room */
	:: d_step { applied < evaluated -> applied++ }
	:: d_step { completed < applied && !waits[completed + 1] ->
		completed++;
		if :: told[completed] && lease == Held -> queue!Patch, completed :: else fi;
		told[completed] = false;
		if
		:: change == Running && changeAt == completed && mayGrant -> change = Granted; lease = Held
		:: change == Running && changeAt == completed && !mayGrant -> change = Refused
		:: else
		fi }
	:: d_step { read == Sent && lease != Exclusive ->
		readAt = applied;
		if :: mayGrantRead -> read = Granted; lease = Held :: else -> read = Refused fi }
	:: atomic { giving == Sent && lease == Exclusive ->
		if :: giving = Granted; lease = Held :: giving = Refused; lease = None fi }
	:: d_step { acking ->
		queue?kind, v;
		if
		:: kind == Recall -> lease = None; for (v : 1 .. VERSIONS) { waits[v] = false }
		:: kind == Notice -> waits[v] = false; if :: !keeps && mayRemove -> lease = None :: else fi
		:: else
		fi;
		acking = false; keeps = false; kind = 0; v = 0 }

	/* H handles the first item of its queue, again if the acknowledgement is lost. */
	:: atomic { !acking && queue?[kind, v] ->
		queue?<kind, v>;
		if
		:: kind == Recall || kind == Notice -> forget()
		:: kind == Notice && cached && attr < v ->
			keeps = true;
#ifndef NO_OVERTAKING
			readLate = read != None; changeLate = change != None;
#endif
			if :: last == 0 -> first = v :: else fi;
			last = v
		:: kind == Patch && awaited ->
			raise(v);
			patched = patched || awaits != 0 && endsWait;
			if :: name[v] == v && patchable && patchFits -> set(v, v) :: else fi;
			if :: last == v -> first = 0; last = 0 :: else fi
		:: kind == Patch && !awaited
		fi;
		acking = true; kind = 0; v = 0 }
	:: d_step { acking -> acking = false; keeps = false }

	/* H's programs. */
	:: d_step { usable -> assert(attr == completed && (!named || value == name[completed])) }
	:: d_step { cached && !busy && last != 0 && awaits == 0 -> awaits = last; floor = completed }
	:: d_step { patched && !busy && unmixed ->
		assert(floor <= attr && attr <= completed && (!named || value == name[attr]));
		stopWaiting() }
	:: d_step { awaits != 0 -> stopWaiting() } /* it asks the leader instead */
	:: d_step { read == None && lease != Exclusive -> read = Sent; readLate = busy }
	:: d_step { read != None && (read != Granted || completed >= readAt) ->
		if
		:: read == Granted && !readLate && !busy && last == 0 -> cached = true; raise(readAt); set(name[readAt], 0)
		:: else
		fi;
		read = None; readAt = 0; readLate = false }
	:: d_step { change == None && lease != Exclusive && evaluated < VERSIONS ->
		change = Sent; mixed = awaits != 0; readLate = read != None; changeRecalled = giving != None }
	:: d_step { change == Granted || change == Refused ->
		if
		:: change == Refused || changeRecalled -> clear()
		:: change == Granted && !changeRecalled && (cached || !changeLate) ->
			cached = true; raise(changeAt);
			if :: name[changeAt] == changeAt && (named || !changeLate) && ownFits -> set(changeAt, changeAt) :: else fi
		:: else
		fi;
		change = None; changeAt = 0; changeRecalled = false; changeLate = false; readLate = read != None }
	:: d_step { cached -> clear() } /* evicted */

	/* H returns its exclusive lease and asks for a shared one. The reply may be lost. */
	:: d_step { lease == Exclusive && giving == None -> giving = Sent; cached = true; named = true }
	:: d_step { giving == Granted -> giving = None; readLate = read != None }
	:: d_step { giving == Granted || giving == Refused -> giving = None; forget() }

	/* H's leases expire, or a new leader waits for that. It may lack the changes that were not applied. */
	:: atomic { lease != Exclusive && change != Running ->
		forget(); lease = None; acking = false; keeps = false;
		do :: queue?_, _ :: empty(queue) -> break od;
		if :: skip :: evaluated = applied fi;
		for (v : 1 .. VERSIONS) { waits[v] = false; told[v] = false }
		v = 0 }
	od
}
