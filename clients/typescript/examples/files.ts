// Stores the file photo.jpg of the current folder, and fetches a copy.

import { Node } from "althing-client";

const node = Node.local();

await node.putFile("/photos/summer #1.jpg", "photo.jpg");
const copy = await node.getFile("/photos/summer #1.jpg", "copy.jpg");
console.log(copy.contentType, copy.size);
