// Package cause names network errors in words that an operator understands. Health
// checks, requests and the log use the same names.
package cause

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

// maxText limits the length of an error text that has no short name.
const maxText = 120

// Of returns a short reason why a connection, handshake or exchange failed: "refused",
// "reset", "timeout after 1s", "certificate: expired on 2026-01-31". allowed is the time
// limit that applied; 0 leaves it out. An error with a method `Cause() string` names
// its own reason.
func Of(err error, allowed time.Duration) string {
	if known, ok := errors.AsType[described](err); ok {
		return known.Cause()
	}
	switch {
	case err == nil:
		return ""
	case Timeout(err) && allowed > 0:
		return "timeout after " + allowed.Round(time.Millisecond).String()
	case Timeout(err):
		return "timeout"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "refused"
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return "reset"
	case errors.Is(err, syscall.EHOSTUNREACH):
		return "host unreachable"
	case errors.Is(err, syscall.ENETUNREACH):
		return "network unreachable"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return "closed without a full response"
	}
	if reason := handshake(err); reason != "" {
		return reason
	}
	return plain(err)
}

// described is an error that has its own short reason.
type described interface {
	error
	Cause() string
}

// Local reports whether err was caused by this process or machine, and so says nothing
// about the backend's health: no file descriptors, ports or memory left, a cancelled
// attempt, or TLS settings that do not match.
func Local(err error) bool {
	for _, local := range []error{
		context.Canceled, net.ErrClosed,
		syscall.EMFILE, syscall.ENFILE, syscall.EADDRNOTAVAIL, syscall.ENOBUFS, syscall.ENOMEM,
		syscall.ENOSPC, // epoll watch limit reached
	} {
		if errors.Is(err, local) {
			return true
		}
	}
	return err != nil && Mismatch(err) != ""
}

// Refused reports whether err is certain to mean that nothing accepts connections: the host
// refused one, or it cannot be reached, or a Unix socket does not exist.
func Refused(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}

// Closed reports whether the other side has closed or reset the connection.
func Closed(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// Timeout reports whether err is a timeout.
func Timeout(err error) bool {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, syscall.ETIMEDOUT) {
		return true
	}
	network, ok := errors.AsType[net.Error](err)
	return ok && network.Timeout()
}

// handshake returns the reason of a failed TLS handshake, empty for other errors.
func handshake(err error) string {
	if reason := Mismatch(err); reason != "" {
		return reason
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return "no TLS response"
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return "certificate: signed by an unknown authority"
	}
	if wrong, ok := errors.AsType[x509.HostnameError](err); ok {
		return "certificate: " + misnamed(wrong)
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return "certificate: " + mistimed(invalid.Cert)
	}
	if refused, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "certificate: " + Clipped(strings.TrimPrefix(refused.Err.Error(), "x509: "), maxText)
	}
	return ""
}

func misnamed(wrong x509.HostnameError) string {
	names := wrong.Certificate.DNSNames
	for _, ip := range wrong.Certificate.IPAddresses {
		names = append(slices.Clip(names), ip.String())
	}
	if len(names) == 0 {
		return "names no host, not " + wrong.Host
	}
	return "valid for " + Clipped(strings.Join(names, ", "), 60) + ", not " + wrong.Host
}

func mistimed(certificate *x509.Certificate) string {
	if time.Now().Before(certificate.NotBefore) {
		return "not valid before " + certificate.NotBefore.UTC().Format(time.DateTime)
	}
	return "expired on " + certificate.NotAfter.UTC().Format(time.DateOnly)
}

// plain returns err's own text on one line, without the addresses that package net adds.
func plain(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err
	}
	if call, ok := errors.AsType[*os.SyscallError](err); ok {
		err = call.Err
	}
	return Clipped(strings.Join(strings.Fields(err.Error()), " "), maxText)
}

// Clipped returns text, shortened to at most limit bytes.
func Clipped(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "..."
}
