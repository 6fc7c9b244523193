// Bundles the page into dns_node/page/, where the nodes find it. With --serve it rebuilds at each change, and hands all other requests
// to the node at DNS_NODE_URL (http://127.0.0.1:8080), so that the page works as on the node.
import { context } from "esbuild";
import { cp, mkdir, rename, rm, writeFile } from "node:fs/promises";
import http from "node:http";
import { gzipSync } from "node:zlib";

const isServing = process.argv.includes("--serve");
const PLACE = "../dns_node/page";
const COPIED = ["index.html", "manifest.json", "icon.png"];
const options = {
  entryPoints: { page: "src/main.tsx", style: "style/main.css" },
  bundle: true,
  minify: !isServing,
  sourcemap: isServing ? "inline" : false,
  target: "es2022",
  format: "esm",
  jsx: "automatic",
  jsxImportSource: "preact",
  legalComments: "none",
  outdir: isServing ? "dist" : `${PLACE}.new`,
  write: isServing,
};

const build = await context(options);
if (isServing) {
  await mkdir("dist", { recursive: true });
  for (const name of COPIED) await cp(name, `dist/${name}`);
  await build.watch();
  await serve();
} else {
  // A node may serve the old one while this runs: it is replaced as a whole.
  const { outputFiles } = await build.rebuild();
  await rm(`${PLACE}.new`, { recursive: true, force: true });
  await mkdir(`${PLACE}.new`);
  for (const { path, contents } of outputFiles) {
    await writeFile(path, contents);
    console.log(path.split("/").pop(), gzipSync(contents).length, "octets compressed");
  }
  for (const name of COPIED) await cp(name, `${PLACE}.new/${name}`);
  await rm(PLACE, { recursive: true, force: true });
  await rename(`${PLACE}.new`, PLACE);
  await build.dispose();
}

async function serve() {
  const node = new URL(process.env.DNS_NODE_URL ?? "http://127.0.0.1:8080");
  const files = await build.serve({ servedir: "dist", port: 0, host: "127.0.0.1" });
  const own = /^\/(|index\.html|page\.js|style\.css|esbuild)(\?|$)/;
  http
    .createServer((request, response) => {
      const isOwn = own.test(request.url);
      const target = isOwn ? { hostname: "127.0.0.1", port: files.port } : node;
      const headers = { ...request.headers, host: `${target.hostname}:${target.port}` };
      if (headers.origin) headers.origin = node.origin;
      const asked = http.request(
        { hostname: target.hostname, port: target.port, path: request.url, method: request.method, headers },
        (reply) => {
          response.writeHead(reply.statusCode, reply.headers);
          reply.pipe(response);
        },
      );
      asked.on("error", (error) => response.writeHead(502).end(`${node}: ${error.message}`));
      request.pipe(asked);
    })
    .listen(5173, "127.0.0.1", () => console.log("http://127.0.0.1:5173 shows the page of", node.href));
}
