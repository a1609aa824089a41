/*
 * Reads without a leadership check, with changes of leader. `make suite NAME=model` checks it.
 *
 * One inode has a value that only rises. R reads it, W changes it under an exclusive lease, and
 * other machines change it at the leader. Each epoch has a leader, which goes on answering after
 * the next is elected, but can neither commit nor confirm. There is no clock: a lease may expire
 * at any moment, and any step may be delayed for ever. A leader only knows that a lease ends at
 * its holder first. Each -DNO_... takes one safeguard out, and spin must then find a fault.
 *
 * acked and floor are ghosts. Only the assertions read them.
 */

#define EPOCHS 3
#define VALUES 2

/* The replicated state. */
byte epoch = 1, stored;
bool listed; /* W is in the setting of revoked sessions */

/* The memory of each epoch's leader. */
byte view[EPOCHS + 1];
bool grace[EPOCHS + 1], barred[EPOCHS + 1], heard[EPOCHS + 1];
bool owns[EPOCHS + 1];     /* W has the exclusive lease */
bool holds[EPOCHS + 1];    /* R has a shared one */
bool revoked[EPOCHS + 1];  /* W may claim a lease that it does not have */
bool unlisted[EPOCHS + 1]; /* and that is not committed yet */

/* R and W. A lease is the epoch in which it is in force, or 0. */
byte rLease, rValue, replyFrom, replyValue;
bool cached, asking, overtaken;
byte wLease, wValue, wBase, wKnows = 1, returnEpoch;
bool has, returning;

byte acked; /* the newest value that a program was promised */
byte floor; /* acked when R began its read */

#ifdef NO_LISTING
#define serves(e) (e <= epoch && !grace[e])
#else
#define serves(e) (e <= epoch && !grace[e] && !unlisted[e])
#endif

#ifdef NO_BARRING
#define mayUse(e) true
#else
#define mayUse(e) (!grace[e] || !barred[e])
#endif

#ifdef NO_RETURN_EPOCH
#define returnFits(e) true
#else
#define returnFits(e) (returnEpoch == e || e == epoch)
#endif

#ifdef NO_ARRIVAL_CHECK
#define replyFits true
#else
#define replyFits (rLease == replyFrom)
#endif

#ifdef NO_GRACE
#define oldLeasesOver true
#else
#define oldLeasesOver ((rLease == 0 || rLease == epoch) && (wLease == 0 || wLease == epoch))
#endif

inline commit(value) { stored = value; view[epoch] = stored; if :: acked < stored -> acked = stored :: else fi }

/* A silent machine may lose what it has not flushed. */
inline revoke(e) {
	owns[e] = false;
	if :: !revoked[e] -> revoked[e] = true; unlisted[e] = true :: else fi;
	if :: wLease == 0 -> acked = stored; if :: floor > stored -> floor = stored :: else fi :: else fi
}

inline endRead() { asking = false; replyFrom = 0; replyValue = 0; overtaken = false; floor = 0 }
inline drop() { cached = false; rValue = 0; overtaken = asking }
inline release() { has = false; wValue = 0; wBase = 0 }

/* A deposed leader under which no lease is left answers anything. That keeps the search small. */
#define gone(e) (e < epoch && rLease != e && wLease != e)
inline erase(e) {
	if
	:: gone(e) -> grace[e] = true; view[e] = 0; barred[e] = false; heard[e] = false;
		owns[e] = false; holds[e] = false; revoked[e] = false; unlisted[e] = false
	:: else
	fi
}
inline tidy() { erase(1); erase(2) }

/* The steps of the leader of epoch e, deposed or not. */
#define leader(e) \
	:: d_step { gone(e) && asking && replyFrom == 0 -> replyFrom = e } \
	:: d_step { serves(e) && asking && replyFrom == 0 && !owns[e] -> \
		replyFrom = e; replyValue = view[e]; holds[e] = true } \
	:: d_step { holds[e] -> if :: rLease == e -> drop() :: else -> overtaken = asking fi; holds[e] = false } \
	:: d_step { serves(e) && wLease == e && !has && !returning && !holds[e] -> \
		owns[e] = true; has = true; wValue = view[e]; wBase = view[e] } \
	:: d_step { returning && owns[e] && returnFits(e) -> owns[e] = false } \
	:: d_step { owns[e] && !grace[e] && wLease != e -> revoke(e) }

active proctype colony() {
	do
	leader(1)
	leader(2)
	leader(3)

	/* The leader that has a quorum. */
	:: d_step { epoch < EPOCHS -> epoch++; view[epoch] = stored; grace[epoch] = true; barred[epoch] = listed; tidy() }
	:: d_step { grace[epoch] && oldLeasesOver ->
		grace[epoch] = false;
		if :: !heard[epoch] -> revoke(epoch) :: else fi;
		barred[epoch] = false; heard[epoch] = false }
	:: d_step { !grace[epoch] && listed != revoked[epoch] || unlisted[epoch] -> listed = revoked[epoch]; unlisted[epoch] = false }
	:: d_step { serves(epoch) && !owns[epoch] && !holds[epoch] && stored < VALUES -> commit(stored + 1) }

	/* R. */
	:: d_step { rLease != 0 -> rLease = 0; drop(); tidy() }
	:: d_step { rLease != epoch -> rLease = epoch; drop(); tidy() }
	:: d_step { cached -> assert(rValue >= acked) }
	:: d_step { !asking && rLease != 0 -> asking = true; floor = acked }
	:: d_step { asking -> endRead() } /* the request or the reply is lost */
	:: d_step { replyFrom != 0 && replyFits ->
		assert(replyValue >= floor);
		if :: !overtaken && rLease == replyFrom -> cached = true; rValue = replyValue :: else fi;
		endRead() }

	/* W. After a lapse or an election it claims its lease, and then renews. */
	:: d_step { wLease != 0 -> wLease = 0; tidy() }
	:: atomic { wLease == 0 ->
		wKnows = 0;
		if
		:: !has || owns[epoch]
		:: has && !owns[epoch] && wBase == stored && (grace[epoch] || !holds[epoch]) -> owns[epoch] = true
		:: else -> if :: release() :: goto unanswered fi
		fi;
		if :: wKnows = epoch; heard[epoch] = grace[epoch] :: skip fi;
unanswered:	skip }
	:: d_step { wLease == 0 && wKnows == epoch && mayUse(epoch) && (owns[epoch] || !has) -> wLease = epoch }
	:: d_step { has && wLease != 0 && wValue < VALUES -> wValue++; acked = wValue }
	:: d_step { has && owns[epoch] && mayUse(epoch) && wValue > wBase -> commit(wValue); wBase = wValue }
	:: d_step { has && wValue == wBase -> release(); returning = true; returnEpoch = wLease }
	:: d_step { returning -> returning = false; returnEpoch = 0 }
	od
}
