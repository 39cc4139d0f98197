// Steps with the SDK for JavaScript, in its default settings. `node sdk.js STEP BUCKET` runs one.
const assert = require("node:assert/strict");
const dns = require("node:dns");
const { Readable } = require("node:stream");
const sdk = require("@aws-sdk/client-s3");
const { getSignedUrl } = require("@aws-sdk/s3-request-presigner");
const { NodeHttp2Handler } = require("@smithy/node-http-handler");

// Not every resolver knows `BUCKET.localhost`.
const { lookup } = dns;
dns.lookup = (host, ...rest) => lookup(host.endsWith("localhost") ? "127.0.0.1" : host, ...rest);

const [step, Bucket, ...args] = process.argv.slice(2);
const options = { endpoint: process.env.AWS_ENDPOINT_URL, region: "us-east-1" };
const status = (expected) => (error) => error.$metadata?.httpStatusCode === expected;

async function objects(s3) {
  const text = async (Key, more) =>
    (await s3.getObject({ Bucket, Key, ...more })).Body.transformToString();
  const { ETag } = await s3.putObject({ Bucket, Key: "docs/é +%", Body: "text" });
  assert.equal(await text("docs/é +%"), "text");
  assert.equal(await text("docs/é +%", { Range: "bytes=1-2" }), "ex");
  await assert.rejects(text("docs/é +%", { IfNoneMatch: ETag }), status(304));
  await assert.rejects(text("docs/é +%", { IfMatch: '"0"' }), status(412));
  await assert.rejects(s3.headObject({ Bucket, Key: "missing" }), status(404));

  // The SDK gives a stream the header `transfer-encoding`, which Node.js forbids over HTTP/2.
  const pieces = [Buffer.alloc(70_000, "a"), Buffer.from("b")];
  const Body = step === "http2" ? Buffer.concat(pieces) : Readable.from(pieces);
  await s3.putObject({ Bucket, Key: "stream", Body, ContentLength: 70_001 });
  await s3.copyObject({ Bucket, Key: "copy", CopySource: `${Bucket}/stream` });
  assert.equal(await text("copy"), `${"a".repeat(70_000)}b`);

  const { UploadId } = await s3.createMultipartUpload({ Bucket, Key: "parts" });
  const upload = { Bucket, Key: "parts", UploadId };
  const part = await s3.uploadPart({ ...upload, PartNumber: 1, Body: "part" });
  const Parts = [{ PartNumber: 1, ETag: part.ETag }];
  await s3.completeMultipartUpload({ ...upload, MultipartUpload: { Parts } });
  assert.equal(await text("parts"), "part");

  // Over HTTP/1.1, Node.js replaces the letters outside ASCII in this header after the SDK has signed them.
  const name = step === "http2" ? 'filename="Grüße.pdf"' : "filename*=UTF-8''Gr%C3%BC%C3%9Fe.pdf";
  const ContentDisposition = `attachment; ${name}`;
  await s3.putObject({ Bucket, Key: "stream", Body: "pdf", ContentDisposition });
  const named = await s3.headObject({ Bucket, Key: "stream" });
  assert.equal(Buffer.from(named.ContentDisposition, "latin1").toString(), ContentDisposition);

  await s3.deleteObject({ Bucket, Key: "stream" });
  await s3.deleteObjects({ Bucket, Delete: { Objects: [{ Key: "copy" }] } });
  const { Contents } = await s3.listObjectsV2({ Bucket });
  assert.deepEqual(Contents.map(({ Key }) => Key), ["docs/é +%", "parts"]);
  s3.destroy();
}

// Prints a presigned URL for each pair of a command and its input.
async function links() {
  const s3 = new sdk.S3Client(options);
  for (const [name, input] of JSON.parse(args[0])) {
    console.log(await getSignedUrl(s3, new sdk[`${name}Command`]({ Bucket, ...input })));
  }
}

// With this handler, the SDK would sign `:authority` in place of `host`. S3 demands a signed `host`.
function http2Handler() {
  return Object.assign(new NodeHttp2Handler(), { metadata: {} });
}

const steps = {
  http1: () => objects(new sdk.S3(options)),
  http2: () => objects(new sdk.S3({ ...options, requestHandler: http2Handler() })),
  links,
};
steps[step]();
