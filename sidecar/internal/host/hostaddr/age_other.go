//go:build !linux

package hostaddr

import "time"

// NetworkAge returns 0, because only Linux has network namespaces.
func NetworkAge() time.Duration { return 0 }
