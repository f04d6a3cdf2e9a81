"""Writes objects to S3, lists and reads them, and tries a wrong key."""
import os

import boto3
import botocore.exceptions

s3 = boto3.client("s3")
for key, text in {"2026/a b+c.txt": b"first", "2026/ü=ö.txt": b"second", "z//y.txt": b"third"}.items():
    s3.put_object(Bucket="reports", Key=key, Body=text, ContentType="text/plain", Metadata={"by": "a test"})
for page in s3.get_paginator("list_objects_v2").paginate(Bucket="reports"):
    for item in page["Contents"]:
        print(item["Key"] + ":", s3.get_object(Bucket="reports", Key=item["Key"])["Body"].read().decode())

stranger = boto3.client("s3", aws_access_key_id=os.environ["AWS_ACCESS_KEY_ID"], aws_secret_access_key="wrong")
try:
    stranger.get_object(Bucket="reports", Key="forbidden")
except botocore.exceptions.ClientError as error:
    print(error.response["Error"]["Code"])
