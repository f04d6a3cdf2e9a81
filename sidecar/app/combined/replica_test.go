package combined

import (
	"fmt"
	"testing"

	"github.com/sirupsen/logrus"
)

// addDeadReplica gives the unreliable cluster a further backend: a sidecar whose app is dead, and which hands
// every request back.
func (b *backends) addDeadReplica(t *testing.T, p protocol, hook logrus.Hook) {
	replica, encryption := &sidecar{t: t, dir: t.TempDir()}, ""
	if p.tls {
		replica.write("cert.pem", string(certificate.CertPEM))
		replica.write("key.pem", string(certificate.KeyPEM))
		encryption = ", tls: { certificates: [{ cert: cert.pem, key: key.pem }] }"
	}
	replica.write("outrider.yaml", fmt.Sprintf(`
name: replica
app: %q
listen: [{ name: main, address: "127.0.0.1:0"%s }]
status: { listen: "" }
admin: { listen: "" }
shutdown: { drain: 0s }
limits: { head_timeout: 1h, client_idle: 1h }
`, b.refusing, encryption))
	replica.run(hook)
	b.addresses["unreliable"] = append(b.addresses["unreliable"], replica.listenerAddress("main"))
}
