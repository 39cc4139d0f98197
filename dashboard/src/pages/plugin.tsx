import { useRef, useState } from "preact/hooks";
import { usePolled } from "../answer.ts";
import { call } from "../api.ts";
import { useCell } from "../cell.ts";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { server } from "../moving/server.ts";
import { to } from "../route.ts";
import { plain } from "../words.ts";

const DRAW_EVERY_MS = 10_000;
const TICKET = /^\/plugin-pages\/[\w-]+$/;

/** A page that a plugin made, in a frame that runs no script and loads nothing. */
export function PluginPage({ name }: { name: string }) {
  // The policy allows frames of the page's own origin only, and a ticket opens at one node.
  const { isOwnOrigin } = useCell(server);
  return (
    <>
      <p class="path">
        <a href={to.devices}>Devices</a>
      </p>
      <Title tab={plain(name)}>{plain(name)}</Title>
      {isOwnOrigin ? (
        <Frame name={name} />
      ) : (
        <p class="empty">
          This page has moved to another machine. Reload it to see the plugin's page.
        </p>
      )}
    </>
  );
}

let frames = 0;

/** The frame that is seen, and the next one while it loads: the page changes without a flash. */
function Frame({ name }: { name: string }) {
  // A ticket opens once, so the answer that an earlier frame got is of no use.
  const [frame] = useState(() => ++frames);
  const box = useRef<HTMLDivElement>(null);
  const last = useRef<string | null>(null);
  const [shown, setShown] = useState<string | null>(null);
  const next = async () => {
    // A user who points at the frame is reading it, and may have scrolled.
    const isRead = box.current?.matches(":hover, :focus-within") ?? false;
    if (!isRead || last.current === null) last.current = await ticketFor(name);
    return last.current;
  };
  const { value, error } = usePolled(`frame ${frame} of ${name}`, next, {
    everyMs: DRAW_EVERY_MS,
  });
  const paths = [...new Set([shown, value])].filter((path) => path !== null);
  return (
    <>
      <Problem error={error} />
      <div ref={box} class="frame">
        {paths.map((path) => (
          <iframe
            key={path}
            src={path}
            sandbox=""
            title={`The page of ${plain(name)}`}
            class={path === shown ? "" : "coming"}
            onLoad={() => setShown(path)}
          />
        ))}
      </div>
    </>
  );
}

async function ticketFor(plugin: string): Promise<string> {
  const { path } = await call("action:plugin.page.v1", { plugin });
  if (!TICKET.test(path))
    throw new Error(`The node returned an invalid address for the plugin's page: ${path}`);
  return path;
}
