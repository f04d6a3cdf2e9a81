//go:build integration

package scripts

import _ "outrider/integration/tools/seed"
