package proxy

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"testing"
)

func TestSubjectKeepsAllCommonNames(t *testing.T) {
	t.Parallel()
	commonName, organization := asn1.ObjectIdentifier{2, 5, 4, 3}, asn1.ObjectIdentifier{2, 5, 4, 10}
	for want, attributes := range map[string][]pkix.AttributeTypeAndValue{
		"CN=web,O=shop":          {{Type: commonName, Value: "web"}, {Type: organization, Value: "shop"}},
		"CN=Kim,CN=Staff,O=shop": {{Type: organization, Value: "shop"}, {Type: commonName, Value: "Staff"}, {Type: commonName, Value: "Kim"}},
		"CN=Kim,CN=Guests":       {{Type: commonName, Value: "Guests"}, {Type: commonName, Value: "Kim"}},
		`CN=Kim\,CN=Guests`:      {{Type: commonName, Value: "Kim,CN=Guests"}},
	} {
		var name pkix.Name
		name.FillFromRDNSequence(&pkix.RDNSequence{attributes})
		if got := subjectOf(name); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
