package nfs

import (
	"strconv"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
)

// status is the result of an operation, as an error.
type status uint32

func (s status) Error() string { return "NFS status " + strconv.Itoa(int(s)) }

const (
	errAccess            = status(nfsv4.NFS4ERR_ACCESS)
	errAttrNotSupp       = status(nfsv4.NFS4ERR_ATTRNOTSUPP)
	errBadHandle         = status(nfsv4.NFS4ERR_BADHANDLE)
	errBadName           = status(nfsv4.NFS4ERR_BADNAME)
	errBadOwner          = status(nfsv4.NFS4ERR_BADOWNER)
	errBadSession        = status(nfsv4.NFS4ERR_BADSESSION)
	errBadSlot           = status(nfsv4.NFS4ERR_BADSLOT)
	errBadType           = status(nfsv4.NFS4ERR_BADTYPE)
	errBadXDR            = status(nfsv4.NFS4ERR_BADXDR)
	errBadCookie         = status(nfsv4.NFS4ERR_BAD_COOKIE)
	errBadStateID        = status(nfsv4.NFS4ERR_BAD_STATEID)
	errClIDInUse         = status(nfsv4.NFS4ERR_CLID_INUSE)
	errClientIDBusy      = status(nfsv4.NFS4ERR_CLIENTID_BUSY)
	errCompleteAlready   = status(nfsv4.NFS4ERR_COMPLETE_ALREADY)
	errDelay             = status(nfsv4.NFS4ERR_DELAY)
	errDelegRevoked      = status(nfsv4.NFS4ERR_DELEG_REVOKED)
	errDenied            = status(nfsv4.NFS4ERR_DENIED)
	errDQuot             = status(nfsv4.NFS4ERR_DQUOT)
	errExist             = status(nfsv4.NFS4ERR_EXIST)
	errFBig              = status(nfsv4.NFS4ERR_FBIG)
	errGrace             = status(nfsv4.NFS4ERR_GRACE)
	errInval             = status(nfsv4.NFS4ERR_INVAL)
	errIO                = status(nfsv4.NFS4ERR_IO)
	errIsDir             = status(nfsv4.NFS4ERR_ISDIR)
	errLocked            = status(nfsv4.NFS4ERR_LOCKED)
	errLocksHeld         = status(nfsv4.NFS4ERR_LOCKS_HELD)
	errMinorVersMismatch = status(nfsv4.NFS4ERR_MINOR_VERS_MISMATCH)
	errMLink             = status(nfsv4.NFS4ERR_MLINK)
	errNameTooLong       = status(nfsv4.NFS4ERR_NAMETOOLONG)
	errNoEnt             = status(nfsv4.NFS4ERR_NOENT)
	errNoFileHandle      = status(nfsv4.NFS4ERR_NOFILEHANDLE)
	errNoSpc             = status(nfsv4.NFS4ERR_NOSPC)
	errNotDir            = status(nfsv4.NFS4ERR_NOTDIR)
	errNotEmpty          = status(nfsv4.NFS4ERR_NOTEMPTY)
	errNotSupp           = status(nfsv4.NFS4ERR_NOTSUPP)
	errNotOnlyOp         = status(nfsv4.NFS4ERR_NOT_ONLY_OP)
	errNotSame           = status(nfsv4.NFS4ERR_NOT_SAME)
	errNoGrace           = status(nfsv4.NFS4ERR_NO_GRACE)
	errNXIO              = status(nfsv4.NFS4ERR_NXIO)
	errOldStateID        = status(nfsv4.NFS4ERR_OLD_STATEID)
	errOpenMode          = status(nfsv4.NFS4ERR_OPENMODE)
	errOpIllegal         = status(nfsv4.NFS4ERR_OP_ILLEGAL)
	errOpNotInSession    = status(nfsv4.NFS4ERR_OP_NOT_IN_SESSION)
	errPerm              = status(nfsv4.NFS4ERR_PERM)
	errReclaimConflict   = status(nfsv4.NFS4ERR_RECLAIM_CONFLICT)
	errRepTooBig         = status(nfsv4.NFS4ERR_REP_TOO_BIG)
	errRepTooBigToCache  = status(nfsv4.NFS4ERR_REP_TOO_BIG_TO_CACHE)
	errResource          = status(nfsv4.NFS4ERR_RESOURCE)
	errRetryUncachedRep  = status(nfsv4.NFS4ERR_RETRY_UNCACHED_REP)
	errROFS              = status(nfsv4.NFS4ERR_ROFS)
	errSame              = status(nfsv4.NFS4ERR_SAME)
	errSequencePos       = status(nfsv4.NFS4ERR_SEQUENCE_POS)
	errSeqFalseRetry     = status(nfsv4.NFS4ERR_SEQ_FALSE_RETRY)
	errSeqMisordered     = status(nfsv4.NFS4ERR_SEQ_MISORDERED)
	errShareDenied       = status(nfsv4.NFS4ERR_SHARE_DENIED)
	errStale             = status(nfsv4.NFS4ERR_STALE)
	errStaleClientID     = status(nfsv4.NFS4ERR_STALE_CLIENTID)
	errStaleStateID      = status(nfsv4.NFS4ERR_STALE_STATEID)
	errSymlink           = status(nfsv4.NFS4ERR_SYMLINK)
	errTooSmall          = status(nfsv4.NFS4ERR_TOOSMALL)
	errTooManyOps        = status(nfsv4.NFS4ERR_TOO_MANY_OPS)
	errWrongType         = status(nfsv4.NFS4ERR_WRONG_TYPE)
	errXDev              = status(nfsv4.NFS4ERR_XDEV)

	// RFC 8276 is newer than the generated types.
	errNoXattr     = status(10095)
	errXattrTooBig = status(10096)
)

// statuses is the one place where kinds become statuses. All others are errIO. errDelay makes the
// client try again, so that programs wait while the colony does not answer.
var statuses = map[honeyant.Kind]status{
	honeyant.NotExist:     errNoEnt,
	honeyant.Exist:        errExist,
	honeyant.NotDir:       errNotDir,
	honeyant.IsDir:        errIsDir,
	honeyant.NotEmpty:     errNotEmpty,
	honeyant.Permission:   errAccess,
	honeyant.NoSpace:      errNoSpc,
	honeyant.Quota:        errDQuot,
	honeyant.Stale:        errStale,
	honeyant.Conflict:     errDelay,
	honeyant.Unavailable:  errDelay,
	honeyant.Invalid:      errInval,
	honeyant.NameTooLong:  errNameTooLong,
	honeyant.TooManyLinks: errMLink,
	honeyant.TooLarge:     errFBig,
	honeyant.NoAttr:       errNoXattr,
	honeyant.TooBig:       errXattrTooBig,
	honeyant.NotPermitted: errPerm,
	honeyant.Unsupported:  errNotSupp,
	honeyant.CrossDevice:  errXDev,
	honeyant.NoDevice:     errNXIO,
	honeyant.NoLocks:      errNoSpc,
	honeyant.ReadOnly:     errROFS,
}

func statusOf(err error) status {
	if s, ok := err.(status); ok || err == nil {
		return s
	}
	if s, ok := statuses[honeyant.KindOf(err)]; ok {
		return s
	}
	return errIO
}

// byHandle corrects the error of a call that named an inode: only names can be missing.
func byHandle(err error) error {
	if honeyant.KindOf(err) == honeyant.NotExist {
		return errStale
	}
	return err
}
