package jwt

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/json"
)

// KeyState describes the keys of an issuer.
type KeyState struct {
	Count   int       // keys in use
	Dropped []string  // why signing keys of the set are not in use
	Fetched time.Time // zero if no attempt has succeeded
	Err     error     // of the last attempt
}

// A keySet is never modified once it is in use.
type keySet struct {
	KeyState

	keys []jose.JSONWebKey
}

// maxDropped limits the keys of which KeyState.Dropped tells.
const maxDropped = 5

const noSigningKey = "the JSON Web Key Set has no public signing key"

// errEmptySet is the error for a well-formed set that lists no signing key, not even a broken one.
var errEmptySet = errors.New(noSigningKey)

// parseKeys returns the public keys for signatures in a JSON Web Key Set (RFC 7517). Keys of unknown
// types are left out, as the RFC asks for.
func parseKeys(text []byte) (*keySet, error) {
	var document struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(text, &document); err != nil {
		return nil, fmt.Errorf("not a JSON Web Key Set: %w", err)
	}
	set := &keySet{Fetched: time.Now()}
	for _, one := range document.Keys {
		set.add(one)
	}
	if more := len(set.Dropped) - maxDropped; more > 0 {
		set.Dropped = append(set.Dropped[:maxDropped:maxDropped], fmt.Sprintf("%d more keys", more))
	}
	if set.Count = len(set.keys); set.Count > 0 {
		return set, nil
	}
	if document.Keys != nil && set.Dropped == nil {
		return nil, errEmptySet
	}
	return nil, errors.New(strings.Join(append([]string{noSigningKey}, set.Dropped...), "; "))
}

func (s *keySet) add(text json.RawMessage) {
	var members map[string]any
	if json.Unmarshal(text, &members) != nil {
		s.Dropped = append(s.Dropped, "a key is not a JSON object")
		return
	}
	if members["use"] == "enc" {
		return
	}
	key, err := parseKey(members)
	if err != nil {
		id, _ := members["kid"].(string)
		s.Dropped = append(s.Dropped, fmt.Sprintf("key %.64q: %.200s", id, strings.TrimPrefix(err.Error(), "go-jose/go-jose: ")))
		return
	}
	s.keys = append(s.keys, key)
}

// parseKey reads one key. It ignores certificates and their thumbprints, which a signature does not need and
// which some issuers encode wrongly.
func parseKey(members map[string]any) (key jose.JSONWebKey, err error) {
	for _, name := range []string{"x5c", "x5t", "x5t#S256", "x5u"} {
		delete(members, name)
	}
	text, err := json.Marshal(members)
	if err == nil {
		err = json.Unmarshal(text, &key)
	}
	if err == nil && (!key.IsPublic() || !key.Valid()) {
		err = errors.New("it is not a public key")
	}
	return key, err
}
