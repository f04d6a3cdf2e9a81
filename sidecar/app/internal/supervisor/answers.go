package supervisor

import (
	"context"
	"errors"
	"time"

	"outrider/sidecar/proxy"
)

// answers holds the app's responses to its health checks, for one sleep.
type answers struct {
	byCheck   map[checkKey]*proxy.KeptResponse
	size      int       // in bytes; checks with equal answers share one
	failed    bool      // a check has failed
	recheckAt time.Time // from then on, a failed check wakes the app
}

// Limits for the answers.
const (
	maxAnswerBody  = 1 << 20
	maxAnswerBytes = 2<<20 - maxCheckBytes
	answerTime     = 10 * time.Second
	allAnswersTime = time.Minute
)

// of returns the answer to a check; nil if there is none, or a is nil.
func (a *answers) of(key checkKey) *proxy.KeptResponse {
	if a == nil {
		return nil
	}
	return a.byCheck[key]
}

func (a *answers) isRecheckDue() bool { return !time.Now().Before(a.recheckAt) }

// collectAnswers repeats the known checks, one at a time, for as long as isIdle reports true.
func (i *idleApp) collectAnswers(ctx context.Context, isIdle func() bool) *answers {
	ctx, cancel := context.WithTimeout(ctx, allAnswersTime)
	defer cancel()
	i.mu.Lock()
	checks := i.checks.current()
	i.mu.Unlock()
	all := &answers{byCheck: make(map[checkKey]*proxy.KeptResponse)}
	for _, c := range checks {
		if ctx.Err() != nil || !isIdle() {
			break
		}
		i.collectAnswer(ctx, &c, all)
	}
	return all
}

func (i *idleApp) collectAnswer(ctx context.Context, c *check, all *answers) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	answer, err := c.saved.Repeat(ctx, c.cluster, maxAnswerBody)
	if err == nil {
		err = all.add(c, answer)
	}
	tooLarge := errors.Is(err, proxy.ErrTooLargeToKeep)
	if tooLarge && !c.tooLarge {
		i.own.options.Log.WithField("path", c.path).
			Warn("the answer to a health check is too large to keep, so that check keeps the app awake; check a smaller page")
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.checks.noteStatus(c.key, answer.Status())
	i.checks.setTooLarge(c.key, tooLarge)
}

func (a *answers) add(c *check, answer proxy.KeptResponse) error {
	a.failed = a.failed || c.failsWith(answer.Status())
	for _, other := range a.byCheck {
		if *other == answer {
			a.byCheck[c.key] = other
			return nil
		}
	}
	if a.size+answer.Size() > maxAnswerBytes {
		return proxy.ErrTooLargeToKeep
	}
	a.byCheck[c.key] = &answer
	a.size += answer.Size()
	return nil
}
