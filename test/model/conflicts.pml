/*
 * Copies of conflicts (doc/internals/late.md). A silent machine has changed the mode and the blocks
 * of one file. It sends these records in late Flushes of any length. Another machine changes the
 * file between them. check.sh runs it.
 */

#define RECORDS 3
#define BLOCKS 2
#define CHMOD BLOCKS /* any other record writes the block of its number */
#define FOREIGN 9    /* the other machine's bytes; a record writes its number + 1 */
#define HOLE 8

/* The file at the leader. Each block has the version that wrote it. */
byte version = 1;
byte data[BLOCKS], wrote[BLOCKS] = 1;
bool changed; /* by the other machine: its size or mtime differ */
byte foreign;

/* The copy. */
bool copied, partial;
byte copy[BLOCKS];

/* The machine. Record n was made on version n + 1. */
byte record[RECORDS];
byte own[BLOCKS]; /* its version, up to the last decided record */
byte done;
bool follows;     /* its later writes go to the copy */

inline makeCopy() {
  agreed = done + 1;
#ifndef NO_AGREED
  /* Its changes of the mode have raised versions that the leader gave to other bytes. */
  do
  :: agreed > 1 && record[agreed - 2] == CHMOD -> agreed--
  :: else -> break
  od;
#endif
  for (b : 0 .. BLOCKS - 1) {
#ifndef NO_AGE_CHECK
    partial = partial || b != record[done] && wrote[b] > agreed;
#endif
    skip
  }
  for (b : 0 .. BLOCKS - 1) {
    copy[b] = (partial -> HOLE : data[b])
  }
  assert(!copied); /* one conflict has one copy */
  copied = true
}

inline decide() {
  if
  :: record[done] == CHMOD -> version++
  :: else ->
    own[record[done]] = done + 1;
    if
    :: !redirected && !changed ->
      version++;
      data[record[done]] = done + 1;
      wrote[record[done]] = version
    :: !redirected && changed ->
      makeCopy();
#ifndef NO_FOLLOW
      redirected = true;
#endif
      copy[record[done]] = done + 1
    :: redirected -> copy[record[done]] = done + 1
    fi
  fi;
  done++;
  for (b : 0 .. BLOCKS - 1) {
    assert(!copied || copy[b] == own[b] || partial && copy[b] == HOLE)
  }
}

active proctype machine() {
  byte b, agreed;
  bool redirected;
  atomic {
    for (b : 0 .. RECORDS - 1) {
      select (agreed : 0 .. CHMOD);
      record[b] = agreed
    }
  }
end:
  do
  :: atomic { done < RECORDS -> /* one Flush */
      redirected = follows;
      do
      :: decide();
        if
        :: done < RECORDS
        :: break
        fi
      od;
      follows = copied }
  od
}

active proctype other() {
  byte b;
end:
  do
  :: atomic { foreign < 2 ->
      foreign++;
      version++;
      select (b : 0 .. CHMOD);
      if
      :: b == CHMOD
      :: else -> data[b] = FOREIGN; wrote[b] = version; changed = true
      fi }
  od
}
