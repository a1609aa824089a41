/*
 * The lease that says that a file has no lock. `make suite NAME=model` checks it.
 *
 * Machine H tests for a lock again and again, while another machine locks and unlocks the file. H
 * must never answer "no lock" from its cache while the other has been told that it has the lock.
 * Replies and recalls can take any time, and H can lose all leases, as at a change of leader. Each
 * -DNO_... takes one safeguard out, and spin must then find a fault.
 */

#define LOCKS 2
#define ERAS 3

mtype = { None, Held, Recalled,          /* H's lease at the leader */
	Evaluated, Committed, Acknowledged, /* the other machine's lock */
	Sent, Answered };                   /* H's question */

/* The leader. */
mtype lease = None, lock = None;
byte locks;
bool recallUnderWay, ackUnderWay;

/* H. Its era counts the times that it has lost all leases. */
byte era = 1, recalls;
byte cachedIn; /* the era of the cached answer, or 0 */

/* H's question: the recalls before it was sent, and the lease that its reply has, if any. */
mtype question = None;
byte recallsBefore, grantedIn;
bool leased;

#ifdef NO_WITHHOLDING
#define mayGrant (lease != Recalled && (lock == None || lock == Evaluated))
#else
#define mayGrant (lease != Recalled && lock == None)
#endif

#ifdef NO_RECALL_WAIT
#define mayAcknowledge true
#else
#define mayAcknowledge (lease != Recalled)
#endif

#ifdef NO_OVERTAKING_CHECK
#define overtaken false
#else
#define overtaken (recalls != recallsBefore)
#endif

#ifdef NO_ERA_CHECK
#define known (cachedIn != 0)
#else
#define known (cachedIn == era)
#endif

active proctype colony() {
end:
	do
	/* H answers from its cache, or asks. */
	:: atomic { known -> assert(lock != Acknowledged) }
	:: atomic { !known && question == None ->
		question = Sent
		recallsBefore = recalls
	}
	:: atomic { question == Sent ->
		question = Answered
		grantedIn = era
		leased = mayGrant
		if
		:: leased -> lease = Held
		:: else
		fi
	}
	:: atomic { question == Answered ->
		question = None
		if
		:: leased && !overtaken -> cachedIn = grantedIn
		:: true /* the reply is lost, or not cached */
		fi
	}

	/* The other machine locks and unlocks. */
	:: atomic { lock == None && locks < LOCKS ->
		locks++
		lock = Evaluated
		if
		:: lease == Held ->
			lease = Recalled
			recallUnderWay = true
		:: else
		fi
	}
	:: atomic { lock == Evaluated -> lock = Committed }
	:: atomic { lock == Committed && mayAcknowledge -> lock = Acknowledged }
	:: atomic { lock == Acknowledged -> lock = None }

	/* The recall arrives, and its acknowledgement returns. */
	:: atomic { recallUnderWay ->
		recallUnderWay = false
		recalls++
		cachedIn = 0
		ackUnderWay = true
	}
	:: atomic { ackUnderWay ->
		ackUnderWay = false
		lease = None
	}

	/* H stops using its leases before the leader forgets them; reads.pml has those steps. */
	:: atomic { era < ERAS ->
		era++
		lease = None
		recallUnderWay = false
		ackUnderWay = false
	}
	od
}
