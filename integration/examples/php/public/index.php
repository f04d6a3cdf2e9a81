<?php
// The app's only entry file. It gets every request for which this folder has no file.

$route = $_SERVER['REQUEST_METHOD'] . ' ' . explode('?', $_SERVER['REQUEST_URI'])[0];
[$status, $message] = match ($route) {
    'GET /', 'HEAD /' => [200, 'Choose a file to see its checksum.'],
    'POST /checksum' => checksum($_FILES['file'] ?? []),
    default => [404, 'There is no such page.'],
};
http_response_code($status);

// Returns the status and the message for an upload. PHP deletes the file after the request.
function checksum(array $file): array
{
    if (($file['error'] ?? null) !== UPLOAD_ERR_OK) {
        return [400, 'No file has arrived. Choose one of up to ' . ini_get('upload_max_filesize') . '.'];
    }
    return [200, "{$file['name']} has {$file['size']} bytes, and the SHA-256 " . hash_file('sha256', $file['tmp_name'])];
}
?>
<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Checksums</title>
<link rel="stylesheet" href="/style.css">
<h1>Checksums</h1>
<p><?= htmlspecialchars($message) ?></p>
<form method="post" action="/checksum" enctype="multipart/form-data">
  <input type="file" name="file" aria-label="File" required>
  <button>Upload</button>
</form>
</html>
