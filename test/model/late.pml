/*
 * Late changes (doc/internals/late.md). A machine accepts changes of one file under a lease, and
 * may fall silent at any time. Another machine reads the file, writes it, and takes the lock.
 * The first change may take a name as a lock, which the other machine may take too.
 * Requests and replies may be lost, the session may expire, and the daemon may crash.
 * check.sh runs it.
 */

#define CHANGES 3
#define FOREIGN 10 /* contents from this number on are the other machine's */

mtype = { none, applied, aside, nameLost, refused, stale, expired };

/* The leader. */
byte content;           /* the last change that reached the file */
bool leased = true;     /* the machine has the exclusive lease */
bool locked = true;     /* and a lock */
bool alive = true;      /* its session */
bool chunks = true;     /* the stores have the chunks that its journal names */
byte slotSeq;
mtype slotReply = none;
byte stored[CHANGES + 1]; /* how often each change reached the file or a copy */

/* The other machine. */
bool caches;
byte cached;
byte writes;
bool winner; /* it has the name */

/* The machine. Change n has the premise that the content is n - 1. */
byte made, done;
bool underLock[CHANGES + 1];
bool takesName;           /* change 1 does, and the others rely on it */
bool barred;              /* the program's calls fail */
bool fenced[CHANGES + 1]; /* the record no longer names its file */
bool noted[CHANGES + 1];  /* nor does its note in the ledger */
bool crashed;
bool late;
byte seq;

/* The network. A request can arrive any number of times. */
byte request;
mtype reply = none;

inline apply() {
  assert(content < FOREIGN);              /* it overwrites nothing */
  assert(!underLock[request] || locked);  /* fencing */
  assert(!winner);
  assert(chunks);
  content = request;
  stored[request]++;
  reply = applied;
#ifndef NO_RECALL
  caches = false;
#endif
}

inline evaluate() {
  if
  :: !late && leased -> apply()
  :: !late && !leased -> reply = stale
  :: late && fenced[request] && crashed -> reply = refused /* the loss is recorded */
  :: late && fenced[request] && !crashed ->
    assert(chunks);
    stored[request]++;
    reply = aside
  :: late && !fenced[request] ->
    if
    :: request == 1 && winner ->
      stored[request]++;
      content = (content == 0 -> 1 : content); /* the file itself has no conflict */
      caches = false;
      reply = nameLost
#ifndef NO_PREMISE
    :: !(request == 1 && winner) && content != request - 1 ->
      assert(writes > 0);                 /* a read is no conflict */
      stored[request]++;
      reply = aside
#endif
    :: else -> apply()
    fi
  fi;
  assert(stored[request] <= 1);
  slotSeq = seq;
  slotReply = reply
}

active proctype leader() {
end:
  do
  :: atomic { request != 0 && reply == none ->
      if
      :: slotSeq == seq -> reply = slotReply
      :: slotSeq != seq && !alive -> reply = expired
      :: else -> evaluate()
      fi }
  :: atomic { reply != none -> reply = none }
  :: atomic { alive && locked -> /* the other machine wants the lock */
      alive = false;
      locked = false;
      leased = false;
#ifdef NO_KEPT_REPLIES
      slotSeq = 0;
#endif
#ifdef NO_KEPT_CHUNKS
      chunks = false;
#endif
    }
  od
}

active proctype other() {
end:
  do
  :: atomic { !caches -> leased = false; caches = true; cached = content }
  :: atomic { caches -> assert(cached == content) }
  :: atomic { writes < 2 -> leased = false; caches = false; content = FOREIGN + writes; writes++ }
  :: atomic { takesName && content == 0 -> leased = false; winner = true }
  od
}

inline fence(n) {
  fenced[n] = true;
#ifndef NO_LEDGER_NOTE
  noted[n] = true
#endif
}

active proctype machine() {
  byte n;
end:
  do
  :: atomic { (leased || winner && done > 0) && !barred && made < CHANGES ->
      made++;
      if
      :: locked -> underLock[made] = true
      :: made == 1 -> takesName = true
      :: skip
      fi }
  :: atomic { request == 0 && done < made -> seq++; request = done + 1 }
  :: atomic { request == 0 && late && !crashed -> /* the next daemon has only the ledger */
      crashed = true;
      for (n : 1 .. made) {
        fenced[n] = noted[n]
      } }
  :: atomic { reply != none ->
      if
      :: reply == applied || reply == aside || reply == refused -> done++
      :: reply == nameLost ->
        done++;
#ifndef NO_BAR
        barred = true;
#endif
#ifndef NO_NAME_FENCE
        for (n : 2 .. made) {
          fence(n)
        }
#endif
      :: reply == stale ->
#ifdef NO_SECOND_TRY
        done++;
#endif
        late = true
      :: reply == expired -> /* it fences, and opens the next session */
#ifndef NO_FENCE
        for (n : done + 1 .. made) {
          if
          :: underLock[n] || fenced[n - 1] -> fence(n)
          :: else
          fi
        }
#endif
        late = true;
        alive = true
      fi;
      request = 0;
      reply = none;
      for (n : 1 .. done) {
        assert(stored[n] == 1 || fenced[n] && crashed) /* nothing else is thrown away */
      } }
  od
}
