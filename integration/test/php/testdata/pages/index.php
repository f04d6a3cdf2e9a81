<?php
switch ($_SERVER['REQUEST_URI']) {
case '/download':
    readfile(__DIR__ . '/../download');
    break;
case '/die-midway':
    echo str_repeat('.', 100000);
    flush();
    // fall through
case '/die':
    posix_kill(getmypid(), 9);
    break;
default:
    echo 'hello from the pool ', posix_getppid();
}
