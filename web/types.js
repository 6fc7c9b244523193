// Makes src/openapi.d.ts from the description of the HTTP interface in this checkout.
// The generator needs the package typescript 5. The type checks use TypeScript 7, as the package tsc.
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import openapi, { astToString } from "openapi-typescript";

const program = `
import msgspec
from dns_node.interfaces.http.openapi import compose_document
from dns_node.processes.node.features import FEATURES
print(msgspec.json.encode(compose_document(FEATURES)).decode())
`;
const document = execFileSync(resolve("../.venv/bin/python"), ["-c", program], { encoding: "utf8", cwd: "." });
writeFileSync("src/openapi.d.ts", astToString(await openapi(document)));
