- name: a valid link
  request: GET https://files.example/report.pdf?expires=1767225600&signature=3wHsau3PXuQspFp08sEb8tuCifudvRdengfZSZBgh3A
  env: { LINK_SECRET: example }
  now: 2025-12-31T23:59:00Z
  expect: { cluster: two, path: "/report.pdf?expires=1767225600" }
- name: an expired link
  request: GET https://files.example/report.pdf?expires=1767225600&signature=3wHsau3PXuQspFp08sEb8tuCifudvRdengfZSZBgh3A
  env: { LINK_SECRET: example }
  now: 2026-01-01T00:00:01Z
  expect: { respond: 410 }
- name: another file
  request: GET https://files.example/salary.pdf?expires=1767225600&signature=3wHsau3PXuQspFp08sEb8tuCifudvRdengfZSZBgh3A
  env: { LINK_SECRET: example }
  now: 2025-12-31T23:59:00Z
  expect: { respond: 403 }
- name: a further parameter
  request: GET https://files.example/report.pdf?expires=1767225600&signature=3wHsau3PXuQspFp08sEb8tuCifudvRdengfZSZBgh3A&file=other
  env: { LINK_SECRET: example }
  now: 2025-12-31T23:59:00Z
  expect: { respond: 403 }
- name: no signature
  request: GET https://files.example/report.pdf
  env: { LINK_SECRET: example }
  now: 2025-12-31T23:59:00Z
  expect: { respond: 403 }
- name: a link only reads
  request: DELETE https://files.example/report.pdf?expires=1767225600&signature=3wHsau3PXuQspFp08sEb8tuCifudvRdengfZSZBgh3A
  env: { LINK_SECRET: example }
  now: 2025-12-31T23:59:00Z
  expect: { respond: 405 }
- { request: GET /, expect: one }
