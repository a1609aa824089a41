/*
 * The protocol of directory owners, with leases and changes of leader. `make suite NAME=model` checks it.
 *
 * Machine A is modelled in full. B stands for all other machines. There is no clock: any step may
 * be delayed for ever, which covers a cut, a pause and a slow link, and the leader may take A for
 * silent at any moment. Each -DNO_... takes one safeguard out, and spin must then find a fault.
 *
 * Variables that end in Old, and ousted, are ghosts. Only the assertion reads them.
 */

#define MAX_EPOCH 5

mtype = { Nobody, A, B,
	Closed, Open, Shut,                    /* the descriptor */
	None, Commit, Flush, Rename,           /* a message */
	Idle, Vacating, Taking, Draining, Releasing };

/* The replicated state: record.Tree, and A's session. */
mtype owner = Nobody;
byte epoch;
bool keptOut, ended;
bool ousted; /* the tree was taken from A, which has not taken it again */

/* The leader's memory, and a change of A that it has proposed. */
mtype leaseHolder = Nobody;
bool proposed, proposedOld;
bool deposed; /* the leader that proposed it has been replaced */

/* Machine A. */
mtype fd = Closed, sent = None, call = Idle;
bool fdOld, dirty, dirtyOld, journal, journalOld, sentOld;
bool sentEnded; /* the message belongs to a session that has ended */
bool leased;    /* A believes that it has the exclusive lease */
bool admitted;  /* A believes that it may write */
byte known;     /* TakeOwner.Known */

#ifdef NO_KEEPING_OUT
#define admits (owner != B)
#else
#define admits (owner == A || owner == Nobody && !keptOut)
#endif

#ifdef NO_OWNER_CHECK
#define guard true
#else
#define guard admits
#endif

#ifdef NO_EPOCH_CHECK
#define epochFits true
#else
#define epochFits (known == epoch)
#endif

#ifdef NO_TERM_CHECK
#define termFits true
#else
#define termFits (!deposed)
#endif

/* Batches of one leader are applied in order. */
#define inOrder (!proposed || deposed)
/* Owners.vacate waits for bytes and the journal, but not for other calls. */
#define drained (!dirty && !journal && (sent == None || sent == Rename || sentEnded))

/* Owners.shut */
inline shut() { leased = false; if :: fd == Open -> fd = Shut :: else fi }
inline send(kind, old) { sent = kind; sentOld = old; sentEnded = ended }
inline forget() { sent = None; sentOld = false; sentEnded = false }

/* All that A has begun is from an old owner now. */
inline oust() {
	keptOut = true; ousted = true;
	fdOld = fd != Closed; dirtyOld = dirty; journalOld = journal;
	sentOld = sent != None; proposedOld = proposed
}

/* Volume.fence and Reset: what an ended session had not stored is lost. */
inline newSession() {
	dirty = false; dirtyOld = false; journal = false; journalOld = false;
	leased = false; ended = false
}

active proctype programs() {
	do
	:: atomic { fd == Closed && (admitted || admits) -> fd = Open; admitted = true }
	:: atomic { fd != Closed -> fd = Closed; fdOld = false }
	/* write(2), or the kernel with a mapped page */
	:: atomic { fd == Open -> dirty = true; dirtyOld = dirtyOld || fdOld || ousted }
	/* a change of a name */
	:: atomic { leased -> journal = true; journalOld = journalOld || ousted }
	:: atomic { !leased && sent == None -> send(Rename, false) }
	od
}

active proctype daemon() {
	do
	:: atomic { dirty && leased -> journal = true; journalOld = journalOld || dirtyOld; dirty = false; dirtyOld = false }
	:: atomic { dirty && !leased && sent == None -> send(Commit, dirtyOld); dirty = false; dirtyOld = false }
	:: atomic { journal && sent == None -> send(Flush, journalOld); journal = false; journalOld = false }
	:: atomic { ended -> newSession() }

	/* It takes the lease, or reclaims it from a new leader. Or it learns that the lease is lost. */
	:: atomic { !ended && leaseHolder == Nobody && admits -> leaseHolder = A; leased = true }
	:: atomic { !ended && leaseHolder == Nobody && (leased || journal) -> leaseHolder = A }
	:: atomic { leased && leaseHolder != A -> leased = false }

	/* A restart hands the journal, the bytes and the descriptor over. */
	:: atomic {
		if :: ended -> newSession() :: else fi;
		leased = false; call = Idle; known = 0; admitted = admits;
		if :: !admits -> shut() :: else fi }

	/* Owners.settle */
	:: atomic { call == Idle && !ended -> admitted = admits; if :: !admits -> shut() :: else fi }

	/* Owners.tryTake */
	:: atomic { call == Idle && !ended ->
		known = epoch; admitted = admits; call = Taking;
#ifndef NO_FENCE
		if :: !admits -> shut(); call = Vacating :: else fi
#endif
		}
	:: atomic { call == Vacating && drained -> call = Taking }

	/* Owners.release */
	:: atomic { call == Idle && !ended && owner == A -> known = epoch; shut(); fdOld = fd != Closed; call = Draining }
	:: atomic { call == Draining && drained -> call = Releasing }
	od
}

active proctype leader() {
	do
	/* A change arrives. */
	:: atomic { sent != None && !proposed ->
		if
		:: !sentEnded && guard && (sent != Flush || leaseHolder == A) -> proposed = true; proposedOld = sentOld
		:: else
		fi;
		forget() }

	/* The log applies it, unless another leader has begun since (M1). */
	:: atomic { proposed ->
		if :: termFits -> assert(!proposedOld && !ousted && owner != B) :: else fi;
		proposed = false; proposedOld = false; deposed = false }

	/* A new leader knows no leases. Nor does any, once they have expired. */
	:: atomic { leaseHolder = Nobody; deposed = proposed }
	:: leaseHolder = Nobody
	:: leaseHolder = B

	/* TakeOwner of A, which it repeats under its next session. */
	:: atomic { call == Taking && !ended && inOrder ->
		if
		:: owner != A && epochFits && epoch < MAX_EPOCH -> owner = A; epoch++; keptOut = false; ousted = false
		:: else
		fi;
		call = Idle; known = 0 }

	/* ReleaseOwner of A, perhaps because B has asked for the tree. */
	:: atomic { call == Releasing && !ended && inOrder ->
		if
		:: owner == A && known == epoch -> owner = Nobody; if :: keptOut = true; ousted = true :: true fi
		:: else
		fi;
		call = Idle; known = 0 }

	/* TakeOwner and ReleaseOwner of B. */
	:: atomic { owner != B && epoch < MAX_EPOCH && inOrder ->
		if
		:: owner == A ->
			oust();
#ifndef NO_SESSION_END
			ended = true; sentEnded = sent != None;
			if :: leaseHolder == A -> leaseHolder = Nobody :: else fi
#endif
		:: else
		fi;
		owner = B; epoch++ }
	:: atomic { owner == B && inOrder -> owner = Nobody }
	od
}
