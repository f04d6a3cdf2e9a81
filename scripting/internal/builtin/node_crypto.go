package builtin

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha3"
	"crypto/sha512"
	"crypto/subtle"
	"hash"
	"maps"
	"slices"
	"strings"

	"github.com/dop251/goja"

	"outrider/scripting/internal/jsvalue"
)

//nolint:gochecknoglobals // immutable table
var algorithms = map[string]func() hash.Hash{
	"md5": md5.New, "sha1": sha1.New, "sha224": sha256.New224, "sha256": sha256.New, "sha384": sha512.New384, "sha512": sha512.New,
	"sha512-256": sha512.New512_256,
	"sha3-256":   func() hash.Hash { return sha3.New256() },
	"sha3-384":   func() hash.Hash { return sha3.New384() },
	"sha3-512":   func() hash.Hash { return sha3.New512() },
}

// newHash implements host.hash: it returns the state of a hash, or of an HMAC if there is a key.
func (r *Realm) newHash(call goja.FunctionCall) goja.Value {
	name := strings.TrimPrefix(strings.ToLower(call.Argument(0).String()), "rsa-")
	algorithm := algorithms[strings.Replace(name, "sha-", "sha", 1)]
	if algorithm == nil { // the name is not quoted: with swapped arguments it is the key
		r.Throw("the hash algorithm is unknown; expected one of %s", strings.Join(slices.Sorted(maps.Keys(algorithms)), ", "))
	}
	if len(call.Arguments) == 1 {
		return r.hashState(algorithm(), nil)
	}
	key := r.bytesIn(call.Argument(1))
	return r.hashState(hmac.New(algorithm, key), append([]byte{}, key...))
}

// hashState returns an object with update, digest and copy. key is nil for a hash without one.
func (r *Realm) hashState(h hash.Hash, key []byte) goja.Value {
	state := r.JS.NewObject()
	r.method(state, "update", func(call goja.FunctionCall) goja.Value {
		_, _ = h.Write(r.bytesIn(call.Argument(0))) // never fails, see its documentation
		return goja.Undefined()
	})
	r.method(state, "digest", func(goja.FunctionCall) goja.Value {
		digest := h.Sum(nil)
		if key != nil {
			r.host.Secret(key)
			r.host.Secret(digest)
		}
		return r.arrayBuffer(digest)
	})
	r.method(state, "copy", func(goja.FunctionCall) goja.Value {
		return r.hashState(jsvalue.MustValue(h.(hash.Cloner).Clone()), key) // all algorithms of the standard library can
	})
	return state
}

// equalBytes implements host.equal, in a time that depends only on the lengths.
func (r *Realm) equalBytes(call goja.FunctionCall) goja.Value {
	return r.boolean(subtle.ConstantTimeCompare(r.bytesIn(call.Argument(0)), r.bytesIn(call.Argument(1))) == 1)
}
