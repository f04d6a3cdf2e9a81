package jsvalue

import _ "outrider/integration/tools/seed"
