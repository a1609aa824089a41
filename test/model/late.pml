/*
 * Late changes (doc/internals/late.md). A machine accepts changes of one file under a lease, and
 * may fall silent at any time. Another machine reads the file, writes it, and takes the lock.
 * Requests and replies may be lost, and the session may expire. check.sh runs it.
 */

#define CHANGES 3
#define FOREIGN 10 /* contents from this number on are the other machine's */

mtype = { none, applied, aside, stale, expired };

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

/* The machine. Change n has the premise that the content is n - 1. */
byte made, done;
bool underLock[CHANGES + 1], dropped[CHANGES + 1];
bool late;
byte seq;

/* The network. A request can arrive any number of times. */
byte request;
mtype reply = none;

inline apply() {
  assert(content < FOREIGN);              /* it overwrites nothing */
  assert(!underLock[request] || locked);  /* fencing */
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
  :: late ->
    if
#ifndef NO_PREMISE
    :: content != request - 1 ->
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
  od
}

active proctype machine() {
  byte n;
end:
  do
  :: atomic { leased && made < CHANGES ->
      made++;
      if
      :: underLock[made] = true
      :: skip
      fi }
  :: atomic { request == 0 && done < made ->
      if
      :: dropped[done + 1] -> done++
      :: else -> seq++; request = done + 1
      fi }
  :: atomic { reply != none ->
      if
      :: reply == applied || reply == aside -> done++
      :: reply == stale ->
#ifdef NO_SECOND_TRY
        done++;
#endif
        late = true
      :: reply == expired -> /* it fences, and opens the next session */
#ifndef NO_FENCE
        for (n : done + 1 .. made) {
          dropped[n] = underLock[n] || dropped[n - 1]
        }
#endif
        late = true;
        alive = true
      fi;
      request = 0;
      reply = none;
      for (n : 1 .. done) {
        assert(stored[n] == 1 || dropped[n]) /* nothing else is thrown away */
      } }
  od
}
