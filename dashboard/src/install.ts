// Installs the packages that come with the node's binary. The node does the work, so it outlasts the tab.

import { useEffect } from "preact/hooks";
import { useAccess } from "./access.ts";
import { refreshAll, usePolled } from "./answer.ts";
import { call, isDenied } from "./api.ts";
import { type Sending, useSender } from "./send.ts";

const STATUS = "query:package.status.v1";
/** A build writes nothing to the log, so the page has to poll for its end. */
const POLL_EVERY_MS = 2_000;

export interface Installation {
  /** False unless the token belongs to an owner. */
  isAllowed: boolean;
  /** Whether the node has only the sources. */
  builds: boolean;
  isBusy: boolean;
  /** Another installation that is ahead in the queue. */
  after: string | null;
  failure: string | null;
  sending: Sending<unknown>;
  begin: () => void;
}

export function useInstallation(names: string[]): Installation {
  const access = useAccess();
  const mayAsk = access.may("put", "/.althing") && access.may("grant");
  const ask = async () => (mayAsk ? call(STATUS) : null);
  const { value, error } = usePolled(`${STATUS} ${mayAsk}`, ask);
  const { sending, send } = useSender();
  const [first = null] = value?.open ?? [];
  const isOpen = names.some((name) => value?.open.includes(name));
  useEffect(() => {
    if (!isOpen) return;
    const timer = setInterval(refreshAll, POLL_EVERY_MS);
    return () => clearInterval(timer);
  }, [isOpen]);
  const begin = () => {
    for (const name of names) void send("action:package.install.v1", { name });
  };
  return {
    isAllowed: mayAsk && !isDenied(error),
    builds: value?.bundled === false,
    isBusy: isOpen || sending.state === "waiting",
    after: isOpen && first !== null && !names.includes(first) ? first : null,
    failure: names.map((name) => value?.failures[name]).find((it) => it !== undefined) ?? null,
    sending,
    begin,
  };
}
