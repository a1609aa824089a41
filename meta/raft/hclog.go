package raft

import (
	"context"
	"io"
	"log"
	"log/slog"
	"slices"

	"github.com/hashicorp/go-hclog"
)

// raftLog adapts raft's logger to slog. Raft's info messages become debug messages. Its warnings
// and errors become warnings, because raft recovers from them by itself.
type raftLog struct {
	hclog.Logger // a null logger, for the unused methods
	to           *slog.Logger
}

func newRaftLog(to *slog.Logger) hclog.Logger {
	return &raftLog{Logger: hclog.NewNullLogger(), to: to}
}

func (l *raftLog) write(level slog.Level, msg string, args []any) {
	if slices.Contains(args, any(errBacklog)) {
		level = slog.LevelDebug
	}
	if !l.to.Enabled(context.Background(), level) {
		return
	}
	for i, a := range args {
		if f, ok := a.(hclog.Format); ok && len(f) > 0 {
			args[i] = f[1:]
		}
	}
	l.to.Log(context.Background(), level, "raft: "+msg, args...)
}

func (l *raftLog) Log(level hclog.Level, msg string, args ...any) {
	if level >= hclog.Warn {
		l.write(slog.LevelWarn, msg, args)
		return
	}
	l.write(slog.LevelDebug, msg, args)
}

func (l *raftLog) Trace(string, ...any)          {}
func (l *raftLog) Debug(msg string, args ...any) { l.write(slog.LevelDebug, msg, args) }
func (l *raftLog) Info(msg string, args ...any)  { l.write(slog.LevelDebug, msg, args) }
func (l *raftLog) Warn(msg string, args ...any)  { l.write(slog.LevelWarn, msg, args) }
func (l *raftLog) Error(msg string, args ...any) { l.write(slog.LevelWarn, msg, args) }
func (l *raftLog) With(args ...any) hclog.Logger {
	return &raftLog{Logger: l.Logger, to: l.to.With(args...)}
}
func (l *raftLog) Named(string) hclog.Logger      { return l }
func (l *raftLog) ResetNamed(string) hclog.Logger { return l }
func (l *raftLog) StandardLogger(*hclog.StandardLoggerOptions) *log.Logger {
	return slog.NewLogLogger(l.to.Handler(), slog.LevelDebug)
}
func (l *raftLog) StandardWriter(*hclog.StandardLoggerOptions) io.Writer {
	return l.StandardLogger(nil).Writer()
}
