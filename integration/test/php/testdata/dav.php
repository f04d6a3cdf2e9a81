<?php
// Debian's sabre/dav is older than its PHP.
error_reporting(E_ALL & ~E_DEPRECATED);
require 'Sabre/autoload.php';

$server = new Sabre\DAV\Server(new Sabre\DAV\FS\Directory(__DIR__ . '/../files'));
$server->setBaseUri('/dav.php/');
$server->exec();
