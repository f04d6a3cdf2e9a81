// Adds index.html to the paths of folders.
// request: GET /guides/setup
// expect: three
export default (req) => {
  let path = req.path;
  if (path.endsWith('/')) path += 'index.html';
  else if (!path.includes('.')) path += '/index.html';
  return { cluster: 'three', path };
};
